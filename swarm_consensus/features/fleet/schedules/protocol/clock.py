"""The time on which a majority of the voters agrees."""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.schedules.protocol.table import TIME_MS_MAX, TimeMs

# Clocks that differ by at most this much agree.
TOLERANCE_MS = 60_000
# An older reading no longer counts.
READING_AGE_MS = 15_000


@value
class ClockReading:
    """Peer message: a voter's wall clock, and the checksum of the schedules in its swarm.yaml."""

    time_ms: TimeMs
    digest: int


class _Received(NamedTuple):
    """A reading, with the local time of its arrival."""

    reading: ClockReading
    local_ms: int


class AgreedClock:
    """
    One robot's estimate; `local_ms` is its monotonic clock.

    :ivar agreed: whether a majority agrees now. If not, the last agreed time runs on.
    """

    def __init__(self) -> None:
        self.agreed = False
        self._offset_ms: int | None = None
        self._readings: dict[str, _Received] = {}

    def receive(self, robot: str, reading: ClockReading, local_ms: int) -> None:
        """Store a robot's reading."""
        self._readings[robot] = _Received(reading, local_ms)

    def update(self, voters: Collection[str], local_ms: int) -> None:
        """Take the latest time that a majority of agreeing voters has reached."""
        self._readings = {
            robot: received
            for robot, received in self._readings.items()
            if robot in voters and local_ms - received.local_ms <= READING_AGE_MS
        }
        offsets = sorted(each.reading.time_ms - each.local_ms for each in self._readings.values())
        # Each pair is the slowest and the fastest clock of a majority of adjacent clocks.
        majorities = zip(offsets, offsets[len(voters) // 2 :], strict=False)
        found = [low for low, high in majorities if high - low <= TOLERANCE_MS]
        self.agreed = bool(found)
        self._offset_ms = max(found, default=self._offset_ms)

    def time_ms(self, local_ms: int) -> int | None:
        """Return the time since 1970; None if no majority has agreed since this robot started."""
        return None if self._offset_ms is None else min(local_ms + self._offset_ms, TIME_MS_MAX)

    def votes(self, digest: int) -> int:
        """Return how many voters have the schedules with this checksum."""
        return sum(each.reading.digest == digest for each in self._readings.values())
