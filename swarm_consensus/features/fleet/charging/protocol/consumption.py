"""
Learns from a robot's own driving how far a full battery lasts.

A leg is the drive between two rests. Only the levels at rest are compared, since a battery may read
lower under load. What the robot uses while it stands does not count.
"""

from __future__ import annotations

import math

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.charging.protocol.sag import SAG_MAX

# A measurement needs this much distance and charge, and more charge the more the level sags.
DRIVEN_MIN_M = 5.0
USED_MIN = 0.05
SAGS_MIN = 2.0
# Once the legs have used this much charge, the older ones count half.
MEMORY = 0.6
# Limits of one odometry step: below is noise, and above is a reset.
STEP_MIN_M = 0.05
STEP_MAX_M = 10.0
# A measurement that differs from `battery_range` by more than this factor is not used. It is
# reported once it rests on this much charge.
DIFFERS_FACTOR = 2.0
DIFFERS_USED = 0.25


@value
class _Rest:
    """The highest and the newest level since the robot came to rest."""

    highest: float
    newest: float


class RangeMeter:
    """
    Compares the battery level with the odometry.

    :param configured_m: the setting `battery_range`.
    :ivar measured_m: the measured range on a full battery; 0 until there is a measurement.
    """

    def __init__(self, configured_m: float) -> None:
        self.measured_m = 0.0
        self._configured_m = configured_m
        self._recalled_m = 0.0
        # The sums of the completed legs.
        self._used = 0.0
        self._driven_m = 0.0
        # The present leg: the level at its start, or None if it does not count, and its length.
        self._start_level: float | None = None
        self._leg_m = 0.0
        self._point: Point | None = None
        # The rest that ends it. The leg is completed only by the next drive, because the level may
        # still recover.
        self._rest: _Rest | None = None

    @property
    def trusted_m(self) -> float:
        """The measurement, or 0 if there is none or it is far from `battery_range`."""
        if not self._configured_m:
            return self.measured_m
        factor = self.measured_m / self._configured_m
        return self.measured_m if 1 / DIFFERS_FACTOR <= factor <= DIFFERS_FACTOR else 0.0

    @property
    def range_m(self) -> float:
        """The range to plan with; 0 if it is unknown."""
        return self.trusted_m or self._configured_m

    @property
    def differs(self) -> bool:
        """Whether a measurement over many legs contradicts `battery_range`."""
        return bool(self.measured_m) and not self.trusted_m and self._used >= DIFFERS_USED

    def recall(self, measured_m: float) -> None:
        """Restore the measurement from before a restart."""
        self._recalled_m = measured_m
        self.measured_m = self.measured_m or measured_m

    def interrupt(self) -> None:
        """Discard the driving since the last rest, because the level is not reliable."""
        self._complete_leg()
        self._start_level = None
        self._point = None

    def sample(self, point: Point, level_at_rest: float | None, sag: float) -> None:
        """Record the position by the odometry, and the level if the battery is at rest."""
        step_m = 0.0 if self._point is None else math.dist(self._point, point)
        if step_m > STEP_MAX_M:
            self.interrupt()
            return
        if self._point is None or step_m >= STEP_MIN_M:
            self._point = point
            self._complete_leg()
            self._leg_m += step_m
        elif level_at_rest is not None:
            highest = max(level_at_rest, self._rest.highest if self._rest else 0.0)
            self._rest = _Rest(highest, level_at_rest)
            self._measure(sag)

    def _sums(self) -> tuple[float, float]:
        """Return the charge and the distance of all legs that have ended in a rest."""
        if self._start_level is None or self._rest is None:
            return self._used, self._driven_m
        used = self._start_level - self._rest.highest
        if used < -SAG_MAX:
            # The battery was replaced.
            return self._used, self._driven_m
        return self._used + used, self._driven_m + self._leg_m

    def _measure(self, sag: float) -> None:
        used, driven_m = self._sums()
        used_min = min(USED_MIN + SAGS_MIN * sag, MEMORY / 2)
        is_enough = used >= used_min and driven_m >= DRIVEN_MIN_M
        self.measured_m = driven_m / used if is_enough else self._recalled_m

    def _complete_leg(self) -> None:
        if self._rest is None:
            return
        self._used, self._driven_m = self._sums()
        if self._used > MEMORY:
            self._used /= 2
            self._driven_m /= 2
        self._start_level = self._rest.newest
        self._leg_m = 0.0
        self._rest = None
