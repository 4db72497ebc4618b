"""
A serverless object map that all robots agree on.

Each robot sends its tracks to the others (pages.py, publisher.py). Given the same tracks, every
robot derives the same objects (association.py, identities.py), regardless of arrival order. Pages
are sent as items of `core.decide.protocol.relay`, where the newest version of each robot's page
wins.
"""
