"""Runtime behaviour of missions. Imports no ROS."""
