"""ROS services and topics of the object map."""
