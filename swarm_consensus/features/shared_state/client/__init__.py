"""Client methods and values of the shared state."""
