"""Localization by the landmarks of the object map, for robots that only have odometry."""
