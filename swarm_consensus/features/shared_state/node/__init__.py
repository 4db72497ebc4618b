"""ROS services and topics of the shared state."""
