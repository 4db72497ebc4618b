"""The archive of a swarm: `swarm backup` writes it, and `swarm restore` reads it."""
