"""Runtime behaviour of the level `agreed`. Imports no ROS."""
