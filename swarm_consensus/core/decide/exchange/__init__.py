"""Sends evidence to the other robots and takes theirs, at the pace of the radio."""
