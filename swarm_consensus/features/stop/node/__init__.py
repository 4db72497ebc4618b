"""ROS services and topics of the fleet stop."""
