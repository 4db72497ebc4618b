"""Seeded, round-based simulation of robots that spread evidence over a radio graph."""
