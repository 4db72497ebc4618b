"""Command line verbs of the event log."""
