"""Checks of a simulated run: invariants and linearizability."""
