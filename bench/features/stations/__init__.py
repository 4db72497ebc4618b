"""Benchmarks of stations."""
