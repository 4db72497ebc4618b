"""Simulation of the event log on virtual time, with streams replicated across robots."""
