"""
`swarm feed`: plays recordings, videos, images and webcams into running robots.

A source (formats.py opens it) offers streams, the robots have inputs (robots.py), and routes.py
connects the two. player.py publishes the messages, and results.py follows what the detectors find.
"""
