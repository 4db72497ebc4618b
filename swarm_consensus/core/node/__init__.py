"""The ROS node and its parts."""
