"""The model exchange; see README.md."""
