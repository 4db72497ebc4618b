"""Roles bound to keys, and the admission and revocation of keys while the swarm runs."""
