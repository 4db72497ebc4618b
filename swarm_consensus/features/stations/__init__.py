"""Stations; see README.md."""
