"""
Example programs that show how to use the swarm.

Examples use only the public client or the topics, never package internals. A test runs each of
them.
"""
