"""Runtime behaviour of the object map. Imports no ROS."""
