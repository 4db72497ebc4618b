"""Measures how long a robot has had goals without moving, across tasks."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND

# A stall of this length is reported.
STALL_NS = 30 * SECOND
# The report outlasts the last goal by this long, so that it covers the backoff after a failure.
STALL_KEPT_NS = 120 * SECOND


class StallTimer:
    """
    A stopwatch that runs while the robot should be driving.

    :ivar stalled_ns: the counted time since the robot last moved.
    """

    def __init__(self) -> None:
        self.stalled_ns = 0
        self._counted_until_ns = 0

    def count(self, from_ns: int, until_ns: int) -> None:
        """Add an interval in which the robot should have moved."""
        self.stalled_ns += until_ns - from_ns
        self._counted_until_ns = until_ns

    def reset(self) -> None:
        """Start again from zero."""
        self.stalled_ns = 0

    def reset_if_moved(self, moved_ns: int) -> None:
        """Reset the timer if the robot's last movement is later than the last counted interval."""
        if moved_ns > self._counted_until_ns:
            self.reset()

    def reported_s(self, now_ns: int) -> int:
        """Return the length of the stall, or 0 if it is too short or too old to report."""
        is_recent = now_ns - self._counted_until_ns <= STALL_KEPT_NS
        return self.stalled_ns // SECOND if self.stalled_ns >= STALL_NS and is_recent else 0
