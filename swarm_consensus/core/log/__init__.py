"""The replicated log: Raft, the state that it determines, and the proposals of this robot."""
