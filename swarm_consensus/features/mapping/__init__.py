"""Shared maps of objects, and memories of what the robots have seen."""
