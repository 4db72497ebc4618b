"""The time by which records expire."""

from __future__ import annotations

from swarm_consensus.core.base.units import HOUR_S, SECOND

# A smaller step of the wall clock is followed at once.
STEP_NS = 60 * SECOND
HOLD_NS = int(HOUR_S) * SECOND


class AgeClock:
    """The wall clock, which follows a step forward only once that has lasted for `HOLD_NS`."""

    def __init__(self, wall_ns: int, monotonic_ns: int) -> None:
        self._offset_ns = wall_ns - monotonic_ns
        self._stepped_ns: int | None = None

    def time_ns(self, wall_ns: int, monotonic_ns: int) -> int:
        """Return the time since 1970, given the present readings of both clocks."""
        if wall_ns - monotonic_ns > self._offset_ns + STEP_NS:
            if self._stepped_ns is None:
                self._stepped_ns = monotonic_ns
            # Deleted records do not come back when the clock is corrected.
            if monotonic_ns - self._stepped_ns < HOLD_NS:
                return monotonic_ns + self._offset_ns
        self._offset_ns = wall_ns - monotonic_ns
        self._stepped_ns = None
        return wall_ns
