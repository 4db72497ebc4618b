"""Nodes that turn a topic into evidence without a model."""
