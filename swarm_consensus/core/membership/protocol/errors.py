"""Exceptions of the membership protocol."""

from __future__ import annotations


class SwimConfigError(ValueError):
    """The settings are inconsistent; the message says what to change."""
