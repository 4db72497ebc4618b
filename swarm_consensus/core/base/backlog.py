"""
How long messages may have waited for a reader that was not running.

A socket does not tell when a message arrived, and a frozen process notes nothing. So whatever is
read just after a pause counts as having waited for the whole pause.
"""

from __future__ import annotations

from swarm_consensus.core.base.units import MILLISECOND

# A shorter delay of the reader is the usual jitter of a busy computer.
PAUSE_NS_MIN = 250 * MILLISECOND
# The middleware has this long to pass on what has piled up, but no longer than the pause lasted.
DRAIN_NS_MAX = 500 * MILLISECOND


class Backlog:
    """The pauses of one reader."""

    def __init__(self, now_ns: int) -> None:
        self._running_ns = now_ns
        self._last_pause_ns = 0
        self._waited_ns = 0
        self._drained_ns = now_ns

    def note_running(self, now_ns: int, sleep_ns: int = 0) -> int:
        """
        Record that the reader runs, and return how long what it reads now may have waited.

        :param sleep_ns: for how long it has planned to sleep since the last call.
        """
        pause_ns = now_ns - self._running_ns
        if pause_ns - sleep_ns >= PAUSE_NS_MIN:
            # Only one earlier pause counts, or a slow reader would never see a new message again.
            has_interrupted_drain = self._running_ns < self._drained_ns
            self._waited_ns = pause_ns + (self._last_pause_ns if has_interrupted_drain else 0)
            self._last_pause_ns = pause_ns
            self._drained_ns = now_ns + min(self._waited_ns, DRAIN_NS_MAX)
        self._running_ns = now_ns
        return self._waited_ns if now_ns < self._drained_ns else 0
