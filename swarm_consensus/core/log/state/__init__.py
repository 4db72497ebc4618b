"""The state that the Raft log determines, and its snapshots."""
