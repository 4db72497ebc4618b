"""Reads and validates swarm.yaml, and composes the nodes of a swarm from it."""
