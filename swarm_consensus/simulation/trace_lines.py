"""Base class of the traces: a hash of a run, and its last lines."""

from __future__ import annotations

from collections import deque
import hashlib

TEXT_CHARACTERS_MAX = 180


class TraceLines:
    """
    The trace of one run.

    :param lines_max: number of most recent lines to keep; 0 keeps none and is faster.
    """

    def __init__(self, lines_max: int = 0) -> None:
        self.lines: deque[str] = deque(maxlen=lines_max)
        self._hash = hashlib.blake2b(digest_size=16)
        self._verbose = lines_max > 0

    @property
    def digest(self) -> str:
        """Return the hex digest of all events so far."""
        return self._hash.hexdigest()

    def _keep(self, head: str, text: str) -> None:
        if len(text) > TEXT_CHARACTERS_MAX:
            text = text[:TEXT_CHARACTERS_MAX] + ' ...'
        self.lines.append(f'{head} {text}')
