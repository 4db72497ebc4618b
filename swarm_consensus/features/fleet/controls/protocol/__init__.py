"""The replicated state of the controls."""
