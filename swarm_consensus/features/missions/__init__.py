"""Missions; see README.md."""
