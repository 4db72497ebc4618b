"""A battery that drains by distance and time and charges at rest, and its driver. No ROS."""

from __future__ import annotations

from collections.abc import Iterable
import math
from random import Random

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import HOUR_S
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.charging.protocol.readings import BatteryReading, SupplyStatus

# A robot charges within this distance of a charger, and below this speed.
CHARGER_M = 0.35
REST_MPS = 0.02
CAPACITY_AH = 20.0
# The time constants with which the voltage follows the load, and loses a charger's surplus.
LOAD_LAG_S = 2.0
SURPLUS_LAG_S = 25.0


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


@value
class BatteryHabits:
    """
    How a kind of battery and its driver differ from an exact one.

    :param resolution: of the reported level; 0 for any number.
    :param sag: how much lower the level reads while the robot drives.
    :param surplus: how much higher it reads on a charger.
    :param noise: the standard deviation of a reading.
    :param top: the level at which the charge ends.
    :param has_status: whether `power_supply_status` is set.
    :param has_current: whether `current` and `capacity` are set.
    """

    resolution: float = 0.0
    sag: float = 0.0
    surplus: float = 0.0
    noise: float = 0.0
    top: float = 1.0
    has_status: bool = True
    has_current: bool = True


# By `simulation.battery`. The drivers are those of a Create 3, a Husarion Panther and a Clearpath
# base; the last kind tells nothing but its level.
BATTERY_KINDS = {
    'exact': BatteryHabits(),
    'counter': BatteryHabits(resolution=0.01, has_status=False),
    'voltage': BatteryHabits(sag=0.12, surplus=0.08, noise=0.003, has_current=False),
    'lead_acid': BatteryHabits(sag=0.12, surplus=1.5, noise=0.003, has_current=False),
    'limited': BatteryHabits(resolution=0.01, top=0.79, has_status=False, has_current=False),
}


class Battery:
    """
    The battery of one robot.

    :param level: the true charge, 0..1.
    :ivar charging: whether it is connected to a charger with power.
    """

    def __init__(
        self,
        rates: BatteryRates,
        level: float = 1.0,
        habits: BatteryHabits = BATTERY_KINDS['exact'],
        seed: str = '',
    ) -> None:
        self.level = min(level, habits.top)
        self.charging = False
        self._rates = rates
        self._habits = habits
        self._random = Random(seed)
        self._last: tuple[Point, float] | None = None
        # The change of the level in the last update, and the present errors of the reading.
        self._rise_per_s = 0.0
        self._sag = 0.0
        self._surplus = 0.0

    @property
    def empty(self) -> bool:
        """Return whether the robot cannot drive."""
        return self.level <= 0.0

    def update(self, place: Point, now_s: float, chargers: Iterable[Point]) -> None:
        """Account for the time and the straight distance since the last call."""
        before, before_s = self._last or (place, now_s)
        self._last = place, now_s
        driven_m = math.dist(before, place)
        passed_s = now_s - before_s
        if passed_s <= 0.0:  # the first call, or a reset of the world
            return
        rates = self._rates
        rests = driven_m <= REST_MPS * passed_s
        self.charging = (
            rates.charge_s > 0.0
            and rests
            and any(math.dist(place, charger) <= CHARGER_M for charger in chargers)
        )
        old_level = self.level
        if self.charging:
            self.level = max(
                old_level, min(self._habits.top, old_level + passed_s / rates.charge_s)
            )
        else:
            used = driven_m / (rates.range_m or math.inf) + passed_s / (rates.idle_s or math.inf)
            self.level = max(0.0, old_level - used)
        self._rise_per_s = (self.level - old_level) / passed_s
        if self._habits.sag:
            self._follow_voltage(passed_s, rests)

    def reading(self) -> BatteryReading:
        """Return what the driver publishes."""
        habits = self._habits
        error = self._random.gauss(self._surplus - self._sag, habits.noise)
        level = min(1.0, max(0.0, self.level + error))
        if habits.resolution:
            level = round(level / habits.resolution) * habits.resolution
        status = self._status() if habits.has_status else SupplyStatus.UNKNOWN
        if not habits.has_current:
            return BatteryReading(level, power_supply_status=status)
        current_a = self._rise_per_s * CAPACITY_AH * HOUR_S
        return BatteryReading(level, level * CAPACITY_AH, CAPACITY_AH, current_a, status)

    def _status(self) -> SupplyStatus:
        if not self.charging:
            return SupplyStatus.DISCHARGING
        return SupplyStatus.CHARGING if self.level < self._habits.top else SupplyStatus.FULL

    def _follow_voltage(self, passed_s: float, rests: bool) -> None:
        habits = self._habits
        self._sag = _lagged(self._sag, 0.0 if rests else habits.sag, passed_s / LOAD_LAG_S)
        surplus = habits.surplus if self.charging else 0.0
        self._surplus = _lagged(self._surplus, surplus, passed_s / SURPLUS_LAG_S)


def _lagged(present: float, target: float, time_constants: float) -> float:
    return present - (target - present) * math.expm1(-time_constants)
