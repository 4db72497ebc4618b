"""The MCP server through which an assistant reads and changes the swarm."""
