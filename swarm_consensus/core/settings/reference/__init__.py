"""Writes the reference of settings and the default swarm.yaml from the declarations."""
