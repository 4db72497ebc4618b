"""Calls over frames, in a robot and in a station. Imports no ROS."""
