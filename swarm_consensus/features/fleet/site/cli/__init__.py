"""The verb `swarm site`, and the survey of fixed cameras that it shares with `swarm check`."""
