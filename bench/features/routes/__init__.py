"""Benchmarks of right of way."""
