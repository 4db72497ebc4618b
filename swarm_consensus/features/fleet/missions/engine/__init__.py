"""Runs the code of a mission from its history."""
