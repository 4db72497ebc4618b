"""Checks that data reaches the nodes that keep a robot from collisions. Needs no ROS."""
