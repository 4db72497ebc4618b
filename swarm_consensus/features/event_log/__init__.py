"""The event log; see README.md."""
