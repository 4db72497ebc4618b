"""Benchmarks of the level `agreed`."""
