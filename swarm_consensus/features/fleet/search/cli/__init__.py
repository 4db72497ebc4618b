"""The verbs `swarm search` and `swarm questions`."""
