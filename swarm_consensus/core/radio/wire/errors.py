"""Errors for invalid incoming bytes, invalid outgoing messages and unusable keys."""

from __future__ import annotations

from pathlib import Path


class MalformedError(Exception):
    """A peer's bytes are not a valid message, or a field is out of bounds; count and drop it."""


class OversizeError(MalformedError):
    """A peer's data would exceed the memory limit; count and drop it."""


class EncodeError(ValueError):
    """An outgoing message exceeds the bounds, so every robot would reject it."""


class KeysError(Exception):
    """
    The keys cannot be used or written; the message says what to do.

    :param path: the file or directory.
    :param text: description of the problem.
    :param line: line number, starting at 1; 0 if no line applies.
    """

    def __init__(self, path: Path | str, text: str, line: int = 0) -> None:
        """Store the location, which prefixes the message."""
        self.path = Path(path)
        self.line = line
        super().__init__(f'{path}:{line}: {text}' if line else f'{path}: {text}')
