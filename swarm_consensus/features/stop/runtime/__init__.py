"""Runtime behaviour of the fleet stop. Imports no ROS."""
