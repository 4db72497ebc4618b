"""Starts and supervises node processes, and configures their middleware."""
