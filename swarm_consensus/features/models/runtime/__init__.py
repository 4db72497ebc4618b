"""Runtime behaviour of the model exchange. Imports no ROS."""
