"""The options of `swarm keys` that make an own key and change the keys of a running swarm."""
