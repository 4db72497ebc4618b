"""Helpers on top of rclpy, shared by all nodes and the client."""
