"""
Decides when a refusal may be passed on to a client.

Clients repeat an unanswered request, also at other robots. If one attempt is refused while another
may have been executed, the outcome is unknown, and the client must not be told otherwise.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
import time

# How long an attempt that may have been executed suppresses the refusals of its repetitions.
DOUBT_S = 60.0
DOUBTS_MAX = 10_000


@dataclass
class _Pending:
    count: int = 0
    refusals: list[Callable[[], None]] = field(default_factory=list)


class RequestAttempts:
    """The attempts of all requests, by a key that repetitions share."""

    def __init__(self) -> None:
        self._pending: dict[Hashable, _Pending] = {}
        self._doubt_until: dict[Hashable, float] = {}

    def begin(self, key: Hashable) -> None:
        """Count an attempt. `answered`, `interrupted` or `not_executed` must follow."""
        self._pending.setdefault(key, _Pending()).count += 1

    def answered(self, key: Hashable) -> None:
        """End an attempt whose response the client gets."""
        self._pending[key].refusals.clear()
        self.not_executed(key)

    def interrupted(self, key: Hashable) -> None:
        """End an attempt that may have been executed."""
        self._doubt_until.pop(key, None)
        self._doubt_until[key] = time.monotonic() + DOUBT_S
        if len(self._doubt_until) > DOUBTS_MAX:
            del self._doubt_until[next(iter(self._doubt_until))]
        self.not_executed(key)

    def not_executed(self, key: Hashable, refuse: Callable[[], None] | None = None) -> None:
        """
        End an attempt that had no effect.

        :param refuse: sends the refusal; called once no attempt can have had an effect.
        """
        pending = self._pending[key]
        pending.count -= 1
        if refuse is not None:
            pending.refusals.append(refuse)
        if not pending.count:
            del self._pending[key]
            if time.monotonic() >= self._doubt_until.get(key, 0.0):
                for each in pending.refusals:
                    each()
