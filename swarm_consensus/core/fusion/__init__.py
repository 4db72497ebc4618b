"""Spreads evidence between robots and fuses it."""
