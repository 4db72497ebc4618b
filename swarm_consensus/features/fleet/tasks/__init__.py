"""Tasks; see README.md."""
