"""The gateway in consensus_node: it checks the calls of stations and passes them to the graph."""
