"""How long an answer holds: its support, its withdrawal and its expiry."""
