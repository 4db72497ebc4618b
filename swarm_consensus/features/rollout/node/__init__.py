"""The rollout in consensus_node."""
