"""The verb `swarm stop`."""
