"""A shift without an operator in the fast world: `swarm sim FILE --shift`."""
