"""Command line verbs of language model agents."""
