"""Language model agents; see README.md."""
