"""Names of the nodes, topics, services and actions."""
