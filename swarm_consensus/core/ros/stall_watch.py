"""
Detection of process stalls longer than a DDS lease.

After Ctrl-Z, a paused container or heavy swapping, participants drop and rediscover each other at
the same moment. Fast DDS then sometimes silently fails to match their endpoints again, on either
side. Only a new participant fixes that, and this side cannot detect whether one is needed.
"""

from __future__ import annotations

from collections.abc import Callable
import time

PERIOD_S = 3.0
# The lease of Fast DDS is 20 s from the last announcement, which may be 4 s old.
STALL_S = 16.0


class StallWatch:
    """
    Measures the time between its checks.

    It must not run in the executor, since a blocked executor does not stall DDS.

    :param stalled: called by `check` after each stall, with its length in s.
    """

    def __init__(self, stalled: Callable[[float], object]) -> None:
        self.period_s = PERIOD_S
        self._on_stall = stalled
        self._checked_s = time.monotonic()

    def check(self) -> None:
        """Report a stall if the previous check was too long ago."""
        now_s = time.monotonic()
        elapsed_s = now_s - self._checked_s
        self._checked_s = now_s
        if elapsed_s > STALL_S:
            self._on_stall(elapsed_s)
