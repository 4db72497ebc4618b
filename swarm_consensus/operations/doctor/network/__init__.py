"""Finds out why a robot is not heard."""
