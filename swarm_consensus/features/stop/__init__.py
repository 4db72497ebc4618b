"""The fleet stop; see README.md."""
