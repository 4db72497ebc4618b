"""Seeded simulations that only tests and benchmarks use."""
