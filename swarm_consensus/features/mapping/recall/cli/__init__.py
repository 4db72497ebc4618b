"""Command line verbs of recall."""
