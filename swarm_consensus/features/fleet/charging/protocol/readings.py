"""Decodes the messages of a battery driver, and keeps those of the last seconds."""

from __future__ import annotations

from collections import deque
from enum import Enum, IntEnum, auto
from itertools import pairwise
import math

from swarm_consensus.core.base.units import HOUR_S, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.charging.protocol.units import FULL_MAX, BatteryUnit

# The level becomes unknown after this long without a message.
SILENCE_NS = 60 * SECOND
# A reading is confirmed once no other one has contradicted it for this long.
CONFIRM_NS = 3 * SECOND
# Exactly 0 is the default of a field that a driver has not filled in. After a level up to this one,
# it is an empty battery.
EMPTY_FROM = 0.15
# A fall is steady if its steps differ by at most this factor.
STEADY_RATIO = 2.0
# A smaller current is noise.
CURRENT_MIN_A = 0.05


class SupplyStatus(IntEnum):
    """The values of `power_supply_status` in sensor_msgs/BatteryState."""

    UNKNOWN = 0
    CHARGING = 1
    DISCHARGING = 2
    NOT_CHARGING = 3
    FULL = 4


class Supply(Enum):
    """What the status, or else the current, says about a charger."""

    UNKNOWN = auto()
    NO_POWER = auto()
    CHARGING = auto()
    FULL = auto()


_SUPPLY_OF_STATUS: dict[int, Supply] = {
    SupplyStatus.CHARGING: Supply.CHARGING,
    SupplyStatus.DISCHARGING: Supply.NO_POWER,
    SupplyStatus.NOT_CHARGING: Supply.NO_POWER,
    SupplyStatus.FULL: Supply.FULL,
}


@value
class BatteryReading:
    """Fields of sensor_msgs/BatteryState, in its units; NaN if they are not measured."""

    percentage: float
    charge: float = math.nan
    capacity: float = math.nan
    current: float = math.nan
    power_supply_status: int = SupplyStatus.UNKNOWN

    @property
    def supply(self) -> Supply:
        """What this reading says about a charger."""
        if self.power_supply_status in _SUPPLY_OF_STATUS:
            return _SUPPLY_OF_STATUS[self.power_supply_status]
        if self.current > CURRENT_MIN_A:
            return Supply.CHARGING
        return Supply.NO_POWER if self.current < -CURRENT_MIN_A else Supply.UNKNOWN

    @property
    def rise_per_s(self) -> float | None:
        """How fast the current raises the level; None without a charging current or a capacity."""
        if CURRENT_MIN_A < self.current < math.inf and 0.0 < self.capacity < math.inf:
            return self.current / self.capacity / HOUR_S
        return None


@value
class _Sample:
    """A reading with a valid level."""

    received_ns: int
    level: float
    supply: Supply
    rise_per_s: float | None
    drains: bool


class RecentReadings:
    """
    The readings of the last CONFIRM_NS. Each counts until the next one arrives.

    :param unit: the setting `battery_unit`.
    :ivar received_ns: the arrival of the newest message; None before the first.
    :ivar unit_unclear: whether that message may be a fraction or per cent.
    """

    def __init__(self, unit: str) -> None:
        self.received_ns: int | None = None
        self.unit_unclear = False
        self._unit_setting = unit
        self._unit = BatteryUnit()
        self._samples: deque[_Sample] = deque()
        self._newest_is_valid = False
        self._zero_is_empty = False

    def add(self, now_ns: int, reading: BatteryReading) -> None:
        """Process a message of the driver."""
        if self.is_silent(now_ns):
            # The driver may have been replaced.
            self._unit = BatteryUnit()
        self.received_ns = now_ns
        level = self._level_of(now_ns, reading)
        self._newest_is_valid = level is not None
        if level is not None:
            self._zero_is_empty = level <= EMPTY_FROM
            drains = reading.current < -CURRENT_MIN_A
            self._samples.append(_Sample(now_ns, level, reading.supply, reading.rise_per_s, drains))
        self.expire(now_ns)

    def recall(self, level: float) -> None:
        """Restore the level from before a restart, to validate a first reading of 0."""
        if not self._samples:
            self._zero_is_empty = level <= EMPTY_FROM

    def expire(self, now_ns: int) -> None:
        """Drop the readings that were replaced more than CONFIRM_NS ago."""
        samples = self._samples
        while len(samples) > 1 and now_ns - samples[1].received_ns >= CONFIRM_NS:
            samples.popleft()

    def is_silent(self, now_ns: int) -> bool:
        """Return whether the driver has stopped publishing."""
        return self.received_ns is not None and now_ns - self.received_ns > SILENCE_NS

    def has_level(self, now_ns: int) -> bool:
        """Return whether the newest message is recent and valid; the properties need that."""
        return self._newest_is_valid and not self.is_silent(now_ns)

    @property
    def newest(self) -> float:
        """The newest level."""
        return self._samples[-1].level

    @property
    def lowest(self) -> float:
        """The level that all recent readings reach."""
        return min(each.level for each in self._samples)

    @property
    def highest(self) -> float:
        """The level that no recent reading exceeds."""
        return max(each.level for each in self._samples)

    @property
    def ceiling(self) -> float:
        """Like `highest`, but the newest level if that continues a steady fall."""
        falls = [a.level - b.level for a, b in pairwise(self._samples)]
        is_steady = len(falls) > 1 and 0.0 < max(falls) <= STEADY_RATIO * min(falls)
        return self.newest if is_steady else self.highest

    @property
    def supply(self) -> Supply | None:
        """What all recent readings say about a charger; None if they disagree."""
        newest = self._samples[-1].supply
        return newest if all(each.supply is newest for each in self._samples) else None

    @property
    def rise_per_s(self) -> float | None:
        """The lowest rise that the recent currents give; None if no reading gives one."""
        return min(filter(None, (each.rise_per_s for each in self._samples)), default=None)

    @property
    def drains(self) -> bool:
        """Whether all recent readings have a discharging current."""
        return all(each.drains for each in self._samples)

    def _level_of(self, now_ns: int, reading: BatteryReading) -> float | None:
        ratio = math.nan
        if reading.capacity > 0.0 and reading.charge > 0.0:
            ratio = reading.charge / reading.capacity
        fraction = self._fraction(now_ns, reading.percentage, ratio)
        self.unit_unclear = fraction is None
        for level in (fraction, ratio):
            if level is not None and 0.0 < level <= FULL_MAX:
                return min(level, 1.0)
        return 0.0 if fraction == 0.0 and self._zero_is_empty else None

    def _fraction(self, now_ns: int, percentage: float, ratio: float) -> float | None:
        """Convert the field `percentage` to a fraction; return None while its unit is unclear."""
        if self._unit_setting == 'auto':
            return self._unit.level(now_ns, percentage, ratio)
        return percentage / 100.0 if self._unit_setting == 'percent' else percentage
