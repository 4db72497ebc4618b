"""The topics of standard sensors, for `swarm check` and `swarm calibrate`."""
