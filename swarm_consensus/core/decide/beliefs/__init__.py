"""This robot's own beliefs: their validation, their health and their rate."""
