"""Drives a robot along its held path with Nav2's `follow_path`. No ROS."""
