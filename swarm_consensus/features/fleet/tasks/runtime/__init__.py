"""Runtime behaviour of tasks. Imports no ROS."""
