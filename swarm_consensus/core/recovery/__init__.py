"""Generations of a swarm: recovery from a lost majority, and the fence against the old voters."""
