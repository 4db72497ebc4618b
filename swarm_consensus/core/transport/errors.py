"""Errors for invalid incoming bytes and invalid outgoing messages."""

from __future__ import annotations


class MalformedError(Exception):
    """A peer's bytes are not a valid message, or a field is out of bounds; count and drop it."""


class OversizeError(MalformedError):
    """A peer's data would exceed the memory limit; count and drop it."""


class EncodeError(ValueError):
    """An outgoing message exceeds the bounds, so every robot would reject it."""
