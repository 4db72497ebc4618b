"""The level `agreed`; see README.md."""
