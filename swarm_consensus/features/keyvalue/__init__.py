"""The key-value store; see README.md."""
