"""ROS services and topics of tasks."""
