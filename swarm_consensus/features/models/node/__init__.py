"""ROS services and topics of the model exchange."""
