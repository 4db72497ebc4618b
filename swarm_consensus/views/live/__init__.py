"""
Live monitoring of a swarm, used by `swarm top` and `swarm dashboard`.

`listener.py` subscribes to the robots' topics and maintains the snapshot (views/).
"""
