"""Command line verbs of the object map."""
