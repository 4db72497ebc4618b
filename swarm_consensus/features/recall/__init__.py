"""Recall; see README.md."""
