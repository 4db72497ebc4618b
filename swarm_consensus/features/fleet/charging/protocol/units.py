"""Infers whether a battery driver publishes its level as a fraction or in percent."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND

# A full battery may read slightly too high in either unit.
FULL_MAX = 1.1
# This many consecutive readings above PERCENT_MIN establish percent.
PERCENT_READINGS = 3
PERCENT_MIN = 2.0
# Largest plausible change of the level between two readings.
JUMP = 0.1
# After a fraction, readings above FULL_MAX count as outliers for this long.
OUTLIER_NS = 10 * SECOND


class BatteryUnit:
    """Converts the readings of one driver. A reading up to FULL_MAX is valid in both units."""

    def __init__(self) -> None:
        # The last level that was read in each unit.
        self._fraction: float | None = None
        self._percent: float | None = None
        self._high_readings = 0
        self._fraction_ns = 0

    def level(self, now_ns: int, reading: float, ratio: float) -> float | None:
        """
        Return the level for a reading, or None if its unit is unclear.

        :param ratio: charge / capacity, or NaN.
        """
        if not 0.0 < reading <= 100.0 * FULL_MAX:
            self._high_readings = 0
            return reading
        percent = reading / 100.0
        if reading > FULL_MAX:
            recent = self._fraction is not None and now_ns - self._fraction_ns < OUTLIER_NS
            if recent and not _near(percent, ratio):
                return self._fraction
            self._high_readings = self._high_readings + 1 if reading > PERCENT_MIN else 0
            if self._high_readings >= PERCENT_READINGS or self._percent is not None:
                self._percent = percent
            return percent
        self._high_readings = 0
        is_fraction, is_percent = _near(reading, ratio), _near(percent, ratio)
        if is_fraction == is_percent:
            is_fraction = self._percent is None or _near(reading, self._fraction)
            is_percent = _near(percent, self._percent)
        if is_fraction == is_percent:
            # Both units give a low level for a low reading, so use the lower one.
            return percent if reading <= JUMP else None
        if is_percent:
            self._fraction, self._percent = None, percent
            return percent
        self._fraction, self._fraction_ns, self._percent = reading, now_ns, None
        return reading


def _near(level: float, other: float | None) -> bool:
    return other is not None and abs(level - other) <= JUMP
