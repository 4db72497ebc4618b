"""The simulation of live cameras, and the central observer that checks its decisions."""
