"""Which robots are alive, and which hold the log."""
