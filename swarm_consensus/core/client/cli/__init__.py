"""Argument parsing and output shared by all verbs."""
