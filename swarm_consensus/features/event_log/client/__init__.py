"""Client methods and values of the event log."""
