"""Seeded runs of subjects with zones: moving robots, walls, people and poor poses."""
