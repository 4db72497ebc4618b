"""Replaces a leader that has failed or is slow, sooner than Raft's own timers would."""
