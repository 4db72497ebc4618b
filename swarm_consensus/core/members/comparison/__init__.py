"""Compares the settings, models and versions of the robots (docs/configuration.md)."""
