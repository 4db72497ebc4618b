"""Benchmarks of the fleet stop."""
