"""ROS services and topics of the key-value store."""
