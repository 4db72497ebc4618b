"""The object map; see README.md."""
