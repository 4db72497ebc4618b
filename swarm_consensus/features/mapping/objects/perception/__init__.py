"""Tracking of the objects that one robot detects; uses no ROS, clocks or threads."""
