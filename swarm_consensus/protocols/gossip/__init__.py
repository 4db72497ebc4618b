"""Gossip protocols of the `fused` level, which need no leader or quorum."""
