"""Benchmarks of searches and second looks."""
