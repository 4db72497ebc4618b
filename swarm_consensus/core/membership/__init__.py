"""Which robots are alive, which vote, and which one leads."""
