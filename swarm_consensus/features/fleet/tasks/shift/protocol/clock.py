"""
Dates a robot's figures, even if its own wall clock is wrong.

Each robot stores its wall clock once a period, and reads those of the others. It uses its own
clock while at least half of all clocks agree with it, and otherwise their median.
"""

from __future__ import annotations

from collections.abc import Mapping
from statistics import median_low

from swarm_consensus.features.fleet.tasks.shift.protocol.figures import TOLERANCE_S

# A read is recent for this many periods.
RECENT_PERIODS = 1.5


class ShiftClock:
    """
    The offset from a robot's monotonic clock to the time since 1970.

    :param period_s: the period at which all robots store and read the clocks.
    :ivar offset_s: the offset; None until two reads have followed each other within a period.
    :ivar read_s: the monotonic time of the last successful read; None before the first.
    """

    def __init__(self, period_s: int) -> None:
        self.offset_s: int | None = None
        self.read_s: int | None = None
        self._period_s = period_s
        # The stored clocks of the other robots at the last read, by key.
        self._stamps_s: Mapping[str, int] = {}
        # The offset according to each robot whose stored clock was seen to change.
        self._offsets_s: dict[str, int] = {}

    def is_cut_off(self, now_s: int) -> bool:
        """Return whether the last read is missing or overdue."""
        return self.read_s is None or now_s - self.read_s > RECENT_PERIODS * self._period_s

    def update(self, now_s: int, wall_s: int, stamps_s: Mapping[str, int]) -> None:
        """Take the robot's own wall clock, and the stored clocks of the others."""
        # A stored clock shows the present time only if it has changed since a recent read.
        if self.read_s is not None and now_s - self.read_s < RECENT_PERIODS * self._period_s:
            for key, stamp_s in stamps_s.items():
                if stamp_s != self._stamps_s.get(key):
                    # On average, it was written half a period ago.
                    self._offsets_s[key] = stamp_s + self._period_s // 2 - now_s
            self.offset_s = self._vote(wall_s - now_s)
        self.read_s = now_s
        self._stamps_s = stamps_s

    def _vote(self, own_s: int) -> int:
        offsets_s = [own_s, *self._offsets_s.values()]
        agreeing = [each for each in offsets_s if abs(each - own_s) <= TOLERANCE_S]
        return own_s if 2 * len(agreeing) >= len(offsets_s) else median_low(offsets_s)
