"""
The clock by which an observer ages reports: steady time, slowed down to the pace of a simulation.

Robots under simulated time report once per simulated second, so in a slow simulation they would
look stale. The clock never stops: the robots of a paused or ended simulation still become stale.
"""

from __future__ import annotations

from collections.abc import Callable
import threading
import time

from swarm_consensus.core.base.units import SECOND

PACE_MIN = 0.1
# Minimum difference of the stamps from which a pace is computed.
SAMPLE_S = 0.9
# The slowest sample counts for this long, because the pace of a simulation varies.
SLOWEST_S = 15.0


class PacedClock:
    """
    A monotonic clock; thread-safe.

    :ivar simulated: whether /clock is published. Otherwise the clock runs at full speed.
    """

    def __init__(self, steady: Callable[[], float] = time.monotonic) -> None:
        self.simulated = False
        self._steady = steady
        self._lock = threading.Lock()
        self._now_s = self._read_s = self._sampled_s = steady()
        self._pace = 1.0
        # By robot, the stamp and the arrival at which its current sample began.
        self._starts: dict[str, tuple[float, float]] = {}

    def now_s(self) -> float:
        """Return the time in s."""
        with self._lock:
            self._advance()
            return self._now_s

    def now_ns(self) -> int:
        """Return the time in ns."""
        return round(self.now_s() * SECOND)

    def tell_stamp(self, robot: str, stamp_s: float) -> None:
        """Add the stamp of a periodic message that has just arrived."""
        with self._lock:
            self._advance()
            now_s = self._read_s
            start_s, arrival_s = self._starts.setdefault(robot, (stamp_s, now_s))
            if 0.0 <= stamp_s - start_s < SAMPLE_S:
                return
            self._starts[robot] = stamp_s, now_s
            if stamp_s > start_s and now_s > arrival_s:
                pace = min(1.0, max(PACE_MIN, (stamp_s - start_s) / (now_s - arrival_s)))
                if pace <= self._pace or now_s - self._sampled_s > SLOWEST_S:
                    self._pace, self._sampled_s = pace, now_s

    def _advance(self) -> None:
        before_s, self._read_s = self._read_s, self._steady()
        self._now_s += (self._read_s - before_s) * (self._pace if self.simulated else 1.0)
