"""Benchmarks of the features."""
