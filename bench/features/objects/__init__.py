"""Benchmarks of the object map."""
