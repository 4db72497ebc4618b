"""Runtime behaviour of the shared state. Imports no ROS."""
