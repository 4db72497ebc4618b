"""Distributed queries over the memories of all robots."""
