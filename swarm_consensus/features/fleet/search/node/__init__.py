"""The parts of consensus_node for searches and second looks."""
