"""
The level of a battery, from its readings over time.

The level changes only when all recent readings contradict it. Many drivers derive their reading
from the voltage, so it is too low while the motors run, and too high on a charger:

    MEASURED   the level follows the readings. On a charger, it rises no faster than a battery can.
    ESTIMATED  on a charger, the readings have run ahead of it. It rises by the current or the time.
    RELAXING   after such a charge, the readings are still too high. The level only falls.
"""

from __future__ import annotations

from enum import Enum, auto
import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.charging.protocol.readings import (
    SILENCE_NS,
    BatteryReading,
    RecentReadings,
    Supply,
)
from swarm_consensus.features.fleet.charging.protocol.sag import DRIVE_STEPS, SAG_MAX, SagMeter
from swarm_consensus.features.fleet.charging.settings import ChargingSettings

# No battery charges from empty to full in less time, unless its current or the settings say so.
CHARGE_S_MIN = 300.0
# The level may rise this much faster than the current or the settings predict.
RISE_TOLERANCE = 2.0
# Readings that are this far above the level on a charger have run ahead.
AHEAD = 0.05
# Some drivers derive the status FULL from the reading. It counts only this long after a jump.
FULL_DELAY_NS = 60 * SECOND
# A battery that stops charging at this level or above is full; below it, something is wrong.
FULL_MIN = 0.7
# A battery that cannot reach `battery_charged` counts as charged this far below its top.
TOP_MARGIN = 0.05
# After this long at rest, a reading that has risen by less than STEADY is that of a rested battery.
STANDS_NS = 2 * SECOND
STEADY = 0.002
# A sudden fall of more than DIP may be a peak of the current. It counts once it has lasted for
# DIP_NS_MAX, or for `battery_rest_time` if that is shorter.
DIP = 0.05
DIP_NS_MAX = 20 * SECOND
# A deeper fall is no dip, but another battery or a recalibration.
DIP_MAX = 0.5
# With only this share of its reserve, a battery is in danger, and a fall counts at once.
DANGER_SHARE = 0.5


class GaugeMode(Enum):
    """Where the level comes from; see the module."""

    MEASURED = auto()
    ESTIMATED = auto()
    RELAXING = auto()


class BatteryGauge:
    """
    One robot's battery. Call `read` for each message, and `step` periodically.

    :ivar top: the level at which it last stopped charging; infinite if that is unknown.
    :ivar is_low: True from a level below the reserve until the battery is charged.
    """

    def __init__(self, settings: ChargingSettings) -> None:
        self.settings = settings
        self.mode = GaugeMode.MEASURED
        self.sag = SagMeter(round(settings.battery_rest_time * SECOND))
        self.top = math.inf
        self.is_low = False
        self._readings = RecentReadings(settings.battery_unit)
        self._status = _StatusHistory()
        # None before the first valid reading.
        self._level: float | None = None
        # The level on a charger before a restart, until the next step with a reading.
        self._recalled: float | None = None
        self._mode_ns = 0
        self._stepped_ns = 0
        # The level when the robot last moved.
        self._arrival_level = 0.0
        # Since when the readings have been more than DIP below the level.
        self._dip_ns: int | None = None

    @property
    def has_driver(self) -> bool:
        """Whether any message has arrived."""
        return self._readings.received_ns is not None

    @property
    def charged(self) -> float:
        """The level at which the robot works again."""
        return min(self.settings.battery_charged, self.top - TOP_MARGIN)

    @property
    def full(self) -> float:
        """The level at which the robot leaves a charger."""
        return max(self.settings.battery_full, self.settings.battery_charged)

    @property
    def supply(self) -> Supply:
        """What the status says about a charger, if it is reliable."""
        supply = self._status.supply
        doubted = self.mode is GaugeMode.ESTIMATED or (self._level or 0.0) < FULL_MIN
        return Supply.CHARGING if supply is Supply.FULL and doubted else supply

    @property
    def has_power(self) -> bool:
        """Whether the status says that a charger is connected."""
        return self.supply in (Supply.CHARGING, Supply.FULL)

    @property
    def denies_power(self) -> bool:
        """Whether the status says "no power", even if the driver has never said otherwise."""
        return self._status.reported is Supply.NO_POWER

    @property
    def drains(self) -> bool:
        """Whether a measured current confirms `denies_power`; a status may be a constant."""
        return self.denies_power and self._readings.drains

    @property
    def estimated_from(self) -> str:
        """What the level is estimated from, or '' if it is measured."""
        if self.mode is not GaugeMode.ESTIMATED:
            return ''
        return 'the current' if self._readings.rise_per_s else 'battery_charge_time'

    def level(self, now_ns: int) -> float | None:
        """Return the charge of the battery, 0..1; None without a recent, usable reading."""
        return self._level if self._readings.has_level(now_ns) else None

    def shows_consumption(self, now_ns: int) -> bool:
        """Return whether the readings follow what the robot uses: no charge, and no jump."""
        readings = self._readings
        if not readings.has_level(now_ns) or self.has_power or self.mode is not GaugeMode.MEASURED:
            return False
        return readings.highest - readings.lowest <= SAG_MAX

    def level_at_rest(self, now_ns: int) -> float | None:
        """Return the reading if the robot stands and the battery has recovered, else None."""
        readings = self._readings
        if not readings.has_level(now_ns) or now_ns - self.sag.moved_ns < STANDS_NS:
            return None
        return readings.lowest if readings.newest <= readings.lowest + STEADY else None

    def why_unknown(self, now_ns: int) -> str:
        """Return why there is no level."""
        if self._readings.is_silent(now_ns):
            return f'no message from its battery for {SILENCE_NS // SECOND} s'
        if self._readings.unit_unclear:
            return 'its battery percentage may be a fraction or per cent; set battery_unit'
        return (
            'its battery percentage is 0, unset or invalid; battery_reserve: 0 disables the check'
        )

    def read(self, now_ns: int, reading: BatteryReading) -> None:
        """Process a message of the driver."""
        self._readings.add(now_ns, reading)
        if self._level is None and self._readings.has_level(now_ns):
            self._stepped_ns = now_ns
            self._arrival_level = self._readings.newest
            self._set_level(self._readings.newest)

    def recall(self, level: float, *, on_charger: bool) -> None:
        """Restore the level from just before a restart, to validate the first readings."""
        self._readings.recall(level)
        self._recalled = level if on_charger else None

    def note_full(self) -> None:
        """Record that the battery takes no more charge."""
        if self._level is not None:
            self.top = self._level
            self._set_level(self._level)

    def step(self, now_ns: int, *, moved_ns: int, at_charger: bool) -> None:
        """
        Update the level.

        :param moved_ns: when the robot last drove or turned.
        :param at_charger: whether it is meant to be connected to a charger.
        """
        passed_s = (now_ns - self._stepped_ns) / SECOND
        self._stepped_ns = now_ns
        readings = self._readings
        readings.expire(now_ns)
        if self._level is None or not readings.has_level(now_ns):
            self._status.forget()
            return
        if self._recalled is not None and self._level > self._recalled + AHEAD:
            self._enter(now_ns, GaugeMode.ESTIMATED)
            self._level = self._recalled
        self._recalled = None
        has_moved = moved_ns > self.sag.moved_ns
        if has_moved:
            self._arrival_level = self._level
        self._status.update(now_ns, readings.supply, drives=has_moved and not at_charger)
        may_charge = self.has_power or (at_charger and self.supply is not Supply.NO_POWER)
        self.sag.step(now_ns, moved_ns, readings.lowest, may_charge=may_charge)

        is_rested = self.sag.is_rested
        # A reading of 0 is clamped, so adding the sag would overrate the battery.
        sag = 0.0 if is_rested or not readings.highest else self.sag.amount
        level = self._lowered(now_ns, self._level, sag)
        # Without a status, a small rise after a drive may be the recovery alone.
        recovers = not is_rested and readings.lowest <= self._arrival_level + SAG_MAX
        if may_charge and (self.has_power or not recovers):
            self._step_on_charger(now_ns, level, passed_s)
        else:
            self._step_off_charger(now_ns, level)

    def _lowered(self, now_ns: int, level: float, sag: float) -> float:
        """Return the level after the fall that the readings show, unless that may be a dip."""
        readings = self._readings
        lowered = min(level, readings.ceiling + sag)
        if readings.lowest + sag >= level - DIP:
            self._dip_ns = None
            return lowered
        if self._dip_ns is None:
            self._dip_ns = now_ns
        patience_ns = min(DIP_NS_MAX, self.settings.battery_rest_time * SECOND)
        has_lasted = now_ns - self._dip_ns >= patience_ns
        is_in_danger = lowered <= DANGER_SHARE * self.settings.battery_reserve
        return lowered if has_lasted or is_in_danger or lowered < level - DIP_MAX else level

    def _step_on_charger(self, now_ns: int, level: float, passed_s: float) -> None:
        lowest = self._readings.lowest
        if self.mode is GaugeMode.ESTIMATED and self._has_become_full():
            level = lowest
        if lowest <= level:
            self._enter(now_ns, GaugeMode.MEASURED)
        elif lowest > level + AHEAD and self.mode is not GaugeMode.ESTIMATED:
            self._enter(now_ns, GaugeMode.ESTIMATED)
            if not self.sag.is_rested:
                # The rise since the drive was no recovery.
                level = min(level, self._arrival_level)
        self._set_level(max(level, min(lowest, level + self._rise_per_s() * passed_s)))
        if self.supply is Supply.FULL and self._level == lowest:
            self.note_full()

    def _has_become_full(self) -> bool:
        status = self._status
        return status.supply is Supply.FULL and status.since_ns - self._mode_ns >= FULL_DELAY_NS

    def _rise_per_s(self) -> float:
        expected = self._readings.rise_per_s or 1.0 / self.settings.battery_charge_time
        if self.mode is GaugeMode.ESTIMATED:
            return expected
        return max(RISE_TOLERANCE * expected, 1.0 / CHARGE_S_MIN)

    def _step_off_charger(self, now_ns: int, level: float) -> None:
        if self.mode is GaugeMode.ESTIMATED:
            self._enter(now_ns, GaugeMode.RELAXING)
        if now_ns - self._mode_ns >= self.settings.battery_surface_time * SECOND:
            self._enter(now_ns, GaugeMode.MEASURED)
        if self.mode is GaugeMode.MEASURED:
            level = max(level, self._readings.lowest)
        self._set_level(level)

    def _enter(self, now_ns: int, mode: GaugeMode) -> None:
        if mode is not self.mode:
            self.mode = mode
            self._mode_ns = now_ns

    def _set_level(self, level: float) -> None:
        self._level = level
        if level > self.top + TOP_MARGIN:
            self.top = math.inf
        self.is_low = level < (self.charged if self.is_low else self.settings.battery_reserve)


class _StatusHistory:
    """
    The confirmed status of a driver, which may be one that always reports the same.

    :ivar reported: the status as the driver reports it.
    :ivar since_ns: when that last changed.
    """

    def __init__(self) -> None:
        self.since_ns = 0
        self.reported = Supply.UNKNOWN
        # The steps in a row in which the robot drove, and the status reported power.
        self._powered_drives = 0
        self._has_reported_power = False

    @property
    def supply(self) -> Supply:
        """The status; UNKNOWN while the driver has not shown that it knows the opposite one."""
        if self.reported is Supply.NO_POWER:
            return Supply.NO_POWER if self._has_reported_power else Supply.UNKNOWN
        return Supply.UNKNOWN if self._is_constant else self.reported

    @property
    def _is_constant(self) -> bool:
        """Whether the status has reported power throughout a drive."""
        return self._powered_drives >= DRIVE_STEPS

    def update(self, now_ns: int, confirmed: Supply | None, *, drives: bool) -> None:
        if confirmed is not None and confirmed is not self.reported:
            self.reported = confirmed
            self.since_ns = now_ns
        reports_power = self.reported in (Supply.CHARGING, Supply.FULL)
        if drives:
            self._powered_drives = self._powered_drives + 1 if reports_power else 0
        if reports_power and not self._is_constant:
            self._has_reported_power = True

    def forget(self) -> None:
        self.reported = Supply.UNKNOWN
