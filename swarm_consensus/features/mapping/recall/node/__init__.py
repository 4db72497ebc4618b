"""ROS services and topics of recall."""
