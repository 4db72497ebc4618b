"""How programs reach a robot: the connection, calls and watches that all client methods use."""
