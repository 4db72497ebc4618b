"""Client methods and values of the key-value store."""
