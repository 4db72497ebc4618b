"""The floor of a site, and the graph of waypoints on it."""
