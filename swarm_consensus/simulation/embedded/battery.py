"""A battery that drains by distance and time, and charges at rest on a charger. No ROS."""

from __future__ import annotations

from collections.abc import Iterable
import math

from swarm_consensus.core.base.values import value

# A robot charges within this distance of a charger, and below this speed.
CHARGER_M, REST_MPS = 0.35, 0.02


@value
class BatteryRates:
    """
    How fast a battery drains and charges; 0 disables a term.

    :param range_m: distance that alone empties a full battery.
    :param idle_s: time that alone empties a full battery.
    :param charge_s: time on a charger from empty to full.
    """

    range_m: float = 5000.0
    idle_s: float = 8 * 3600.0
    charge_s: float = 1800.0


class Battery:
    """
    The battery of one robot.

    :param level: the charge, 0..1.
    """

    def __init__(self, rates: BatteryRates, level: float = 1.0) -> None:
        self.level = level
        self.charging = False
        self._rates = rates
        self._last: tuple[tuple[float, float], float] | None = None

    @property
    def empty(self) -> bool:
        """Return whether the robot cannot drive."""
        return self.level <= 0.0

    def update(
        self, place: tuple[float, float], now_s: float, chargers: Iterable[tuple[float, float]]
    ) -> None:
        """Account for the time and the straight distance since the last call."""
        before, before_s = self._last or (place, now_s)
        self._last = place, now_s
        driven_m, passed_s, rates = math.dist(before, place), now_s - before_s, self._rates
        if passed_s <= 0.0:  # the first call, or a reset of the world
            return
        self.charging = (
            rates.charge_s > 0.0
            and driven_m <= REST_MPS * passed_s
            and any(math.dist(place, charger) <= CHARGER_M for charger in chargers)
        )
        if self.charging:
            self.level = min(1.0, self.level + passed_s / rates.charge_s)
        else:
            used = driven_m / (rates.range_m or math.inf) + passed_s / (rates.idle_s or math.inf)
            self.level = max(0.0, self.level - used)
