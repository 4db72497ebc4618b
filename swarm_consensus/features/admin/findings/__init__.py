"""Acknowledgement of findings about past events."""
