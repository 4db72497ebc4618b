"""Which robots are alive, which hold the log, which vote, and which leads."""
