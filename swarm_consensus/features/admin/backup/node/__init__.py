"""The service `backup` of consensus_node."""
