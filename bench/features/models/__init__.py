"""Benchmarks of the model exchange."""
