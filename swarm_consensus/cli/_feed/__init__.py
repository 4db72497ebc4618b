"""
`swarm feed`: plays recordings, videos, images and webcams into running robots.

A source (opened by formats.py) offers streams, robots have inputs (robots.py), and routes.py
connects the two. player.py publishes the messages, and results.py collects the detections.
"""
