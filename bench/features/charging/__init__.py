"""Benchmarks of charging."""
