"""Reads and validates swarm.yaml."""
