"""The shared state; see README.md."""
