"""Runtime behaviour of the record of work. Imports no ROS."""
