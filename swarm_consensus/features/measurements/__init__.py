"""Measurements of numbers from the fields of any topic."""
