"""A model of Nav2 for the simulations and the tests. Only `server` imports ROS."""
