"""Learns from a robot's own driving how far a full battery lasts."""

from __future__ import annotations

import math

# A measurement needs this much charge and distance. Older driving fades out beyond MEMORY.
USED_MIN, DRIVEN_MIN_M, MEMORY = 0.03, 5.0, 0.3
# Smaller steps are noise. Larger ones are a reset of the odometry, or a new battery.
STEP_MIN_M, STEP_MAX_M, LEVEL_JUMP = 0.05, 10.0, 0.1


class Consumption:
    """
    Compares the battery level with the odometry. Time at rest does not count.

    :ivar range_m: the measured range on a full battery; 0 until there is a measurement.
    """

    def __init__(self) -> None:
        self.range_m = self._used = self._driven_m = 0.0
        self._last: tuple[float, tuple[float, float]] | None = None

    def sample(self, level: float | None, point: tuple[float, float] | None) -> None:
        """Take a sample about once a second; None interrupts the measurement."""
        last, self._last = self._last, None if level is None or point is None else (level, point)
        if last is None or self._last is None:
            return
        used, driven_m = last[0] - self._last[0], math.dist(last[1], self._last[1])
        if STEP_MIN_M <= driven_m <= STEP_MAX_M and abs(used) <= LEVEL_JUMP:
            self._used, self._driven_m = self._used + used, self._driven_m + driven_m
        if self._used >= USED_MIN and self._driven_m >= DRIVEN_MIN_M:
            self.range_m = self._driven_m / self._used
            if self._used > MEMORY:
                self._used, self._driven_m = self._used / 2, self._driven_m / 2
