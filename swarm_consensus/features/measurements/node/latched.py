"""Tells a latched topic that reports changes from one that is sent at a steady rate."""

from __future__ import annotations

from collections import deque
from itertools import pairwise
from statistics import median

# So many messages are steady if most of their intervals are within this factor of the median.
MESSAGES_KEPT = 8
FACTOR_MAX = 1.5
OUTLIERS_MAX = 2


class MessageRhythm:
    """The times of a topic's last messages."""

    def __init__(self) -> None:
        self._times_s: deque[float] = deque(maxlen=MESSAGES_KEPT)

    def add(self, now_s: float) -> None:
        """Record a message."""
        self._times_s.append(now_s)

    @property
    def is_steady(self) -> bool:
        """Return whether silence would mean that the driver has failed, and not "no change"."""
        if len(self._times_s) < MESSAGES_KEPT:
            return False
        intervals_s = [after - before for before, after in pairwise(self._times_s)]
        usual_s = median(intervals_s)
        outliers = sum(not usual_s / FACTOR_MAX <= x <= usual_s * FACTOR_MAX for x in intervals_s)
        return outliers <= OUTLIERS_MAX
