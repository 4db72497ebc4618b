"""
Helpers shared by all tests: domain IDs, loopback environments and process cleanup.

This module does not import ROS, so tests of the ROS-free layers run without it.
"""
