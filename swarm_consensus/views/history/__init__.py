"""The past of a swarm, read from the robots' event log: its events, and the map at a time."""
