"""Benchmarks of tasks."""
