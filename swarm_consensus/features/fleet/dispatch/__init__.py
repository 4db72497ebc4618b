"""Work from other systems: it is added once for each name, and its events can be resumed."""
