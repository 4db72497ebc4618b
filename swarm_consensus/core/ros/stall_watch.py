"""
Detection of process stalls longer than a DDS lease.

After Ctrl-Z, a paused container or heavy swapping, participants drop and rediscover each other at
the same moment. Fast DDS then sometimes silently fails to match their endpoints again, on either
side. Only a new participant fixes that, and this side cannot detect whether one is needed.
"""

from __future__ import annotations

from collections.abc import Callable
import threading
import time

LOOK_S = 3.0
# The lease of Fast DDS is 20 s from the last announcement, which may be 4 s old.
STALL_S = 16.0


class StallWatch:
    """
    Polls the clock in its own thread, since a blocked executor does not stall DDS.

    :param stalled: called in that thread after each stall, with its length in s.
    :param check: called in that thread at each poll.
    """

    def __init__(self, stalled: Callable[[float], object], check: Callable[[], None]) -> None:
        self._stalled = stalled
        self._check = check
        self._closed = threading.Event()
        self._looked_at = time.monotonic()
        self._thread = threading.Thread(target=self._watch, name='stalls', daemon=True)
        self._thread.start()

    def close(self) -> None:
        """Stop polling."""
        self._closed.set()
        self._thread.join()

    def _watch(self) -> None:
        while not self._closed.wait(LOOK_S):
            before, self._looked_at = self._looked_at, time.monotonic()
            if self._looked_at - before > STALL_S:
                self._stalled(self._looked_at - before)
            self._check()
