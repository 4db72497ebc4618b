"""Schedules: missions and tasks that begin at regular times."""
