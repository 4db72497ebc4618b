"""Benchmarks of recall."""
