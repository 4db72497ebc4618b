"""Runtime behaviour of the event log. Imports no ROS."""
