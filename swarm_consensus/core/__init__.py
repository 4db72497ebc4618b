"""Consensus without features: Raft, membership, fusion, and the node that runs them."""
