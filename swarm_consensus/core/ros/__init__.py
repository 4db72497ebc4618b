"""The ROS side of a robot: helpers on top of rclpy, `consensus_node`, and the node processes."""
