"""Benchmarks of the shared state."""
