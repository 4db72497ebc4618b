"""ROS services and topics of missions."""
