"""ROS services and topics of the event log."""
