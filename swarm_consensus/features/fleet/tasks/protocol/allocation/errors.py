"""Exceptions for invalid tasks, workers and scores."""

from __future__ import annotations


class AllocationError(ValueError):
    """A task, worker or setting is invalid; the message says what to change."""


class ScoringError(Exception):
    """A user's scoring returned no valid number; the message is the same on every robot."""
