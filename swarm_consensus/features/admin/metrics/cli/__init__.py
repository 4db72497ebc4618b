"""The verb `swarm monitoring`, and the files that it writes."""
