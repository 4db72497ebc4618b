"""A model of Nav2 without ROS, for the simulations and the tests."""
