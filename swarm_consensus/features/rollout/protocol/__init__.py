"""The replicated choice of files, and the message that carries their chunks."""
