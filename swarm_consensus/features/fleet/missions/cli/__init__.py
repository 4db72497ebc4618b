"""Command line verbs of missions."""
