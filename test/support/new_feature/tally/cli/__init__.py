"""The verbs of the tally."""
