"""Captures a robot's part of a backup, and serves it to `swarm backup`."""
