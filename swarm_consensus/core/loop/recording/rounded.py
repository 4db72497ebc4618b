"""
Keeps a replay on course although its processor rounds differently from the recorded one.

One different bit in a message would change hashes, signatures and compressed sizes, and the
recorded answers of the peers would no longer fit. A recording therefore keeps each encoded message
that has floats. If the replay encodes the same message except for rounding, it continues with the
recorded bytes, so its frames can still be compared exactly.
"""

from __future__ import annotations

from collections.abc import Sequence
import platform
import re

import msgspec
import numpy as np

from swarm_consensus.core.base.rounding import rounding_error
from swarm_consensus.core.base.values import value

# Keeps out bulk data such as snapshots, whose numbers are copied rather than computed.
_MESSAGE_BYTES_MAX = 1 << 16
# The inputs of a mission's steps are JSON, which has no control characters.
_JSON_WITH_FLOAT = re.compile(rb'(?=[-\d"\[{])[^\0-\x1f]*?\d(?:\.|e-)\d')


def this_platform() -> str:
    """Describe the processor and the library that most affect rounding."""
    return f'{platform.machine()} with numpy {np.__version__}'


def may_be_rounded(message: bytes) -> bool:
    """Return whether another processor might encode a message differently."""
    return len(message) <= _MESSAGE_BYTES_MAX and _has_float(msgspec.msgpack.decode(message))


def _has_float(data: object) -> bool:
    if isinstance(data, list):
        return any(map(_has_float, data))
    if isinstance(data, bytes):
        return _JSON_WITH_FLOAT.match(data) is not None
    return isinstance(data, float)


@value
class RoundingSummary:
    """
    The differences that a replay accepted as rounding.

    :param results: number of outputs and messages that differed.
    :param error_max: largest difference between two numbers.
    """

    results: int
    error_max: float


class RoundingFilter:
    """
    Replaces replayed results by the recorded ones if they differ only by rounding.

    :ivar summary: the replacements so far; None if there were none.
    """

    def __init__(self) -> None:
        self.summary: RoundingSummary | None = None
        # The unmatched messages of the present call, each with its text.
        self._messages: list[tuple[bytes, str]] = []

    def begin(self, messages: Sequence[bytes]) -> None:
        """Prepare for a call in which the recorded robot encoded these messages."""
        self._messages = [(message, _text(message)) for message in messages]

    def message(self, replayed: bytes) -> bytes:
        """Return the bytes with which the replay continues."""
        # Caches and other threads may add or omit a message, so the position is not enough.
        text = _text(replayed) if self._messages else ''
        for index, (recorded, recorded_text) in enumerate(self._messages):
            if recorded == replayed or self.accepts(recorded_text, text):
                del self._messages[index]
                return recorded
        return replayed

    def accepts(self, recorded: str, replayed: str) -> bool:
        """Return whether two different texts differ only by rounding, and count them if so."""
        error = rounding_error(recorded, replayed)
        if error is None:
            return False
        before = self.summary or RoundingSummary(results=0, error_max=0.0)
        self.summary = RoundingSummary(before.results + 1, max(before.error_max, error))
        return True


def _text(message: bytes) -> str:
    return repr(msgspec.msgpack.decode(message))
