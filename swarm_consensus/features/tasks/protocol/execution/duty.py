"""Decides from the battery level and recent failures whether a robot may accept tasks."""

from __future__ import annotations

import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.features.driving.protocol.refusal import TaskRefusal
from swarm_consensus.features.tasks.protocol.execution.battery import FULL_MAX, BatteryUnit

# The battery level becomes unknown after this long without a message.
BATTERY_SILENCE_NS = 60 * SECOND
# The backoff after failures doubles up to this limit.
PAUSE_NS_MAX = 60 * SECOND
# Further failures are not counted, which keeps the power of two small.
DOUBLINGS_MAX = 10


@value
class DutySettings:
    """
    Settings that determine when a robot accepts tasks.

    :param reserve: battery fraction at which the robot stops working; 0 ignores the battery.
    :param charged: battery fraction at which the robot resumes work.
    :param range_m: driving range on a full battery; 0 if unknown.
    :param pause_ns: how long the robot declines tasks after it failed to carry one out.
    :param unit: unit of the battery percentage: 'fraction', 'percent' or 'auto'.
    """

    reserve: float = 0.2
    charged: float = 0.5
    range_m: float = 0.0
    pause_ns: int = 5 * SECOND
    unit: str = 'auto'


class Duty:
    """Availability of one robot for tasks."""

    def __init__(self, settings: DutySettings) -> None:
        self.settings = settings
        # The last valid level. It is current only if the newest message had one (`_measured`).
        self._level: float | None = None
        self._measured = False
        # Arrival of the newest battery message; None for a robot that has never published one.
        self._received_ns: int | None = None
        self._unit = BatteryUnit()
        self._unit_unclear = False
        # True from a level below `reserve` until a level of at least `charged`.
        self._empty = False
        # Tasks that have failed in a row, and the backoff that the last one has caused.
        self._failures = 0
        self._paused_until_ns = 0
        self._pause_reason = ''

    def battery(self, now_ns: int, percentage: float, charge: float, capacity: float) -> None:
        """Process a battery reading; the arguments are sensor_msgs/BatteryState fields."""
        if self._silent(now_ns):
            # The driver may have been replaced.
            self._unit = BatteryUnit()
        self._received_ns = now_ns
        ratio = charge / capacity if capacity > 0.0 and charge > 0.0 else math.nan
        fraction = self._fraction(now_ns, percentage, ratio)
        self._unit_unclear = fraction is None
        level = fraction if fraction is not None and _is_level(fraction) else ratio
        self._measured = _is_level(level)
        if self._measured:
            enough = self.settings.charged if self._empty else self.settings.reserve
            self._level = min(level, 1.0)
            self._empty = level < enough

    def _fraction(self, now_ns: int, percentage: float, ratio: float) -> float | None:
        """Convert the field `percentage` to a fraction; return None while its unit is unclear."""
        if self.settings.unit == 'auto':
            return self._unit.level(now_ns, percentage, ratio)
        if self.settings.unit == 'percent':
            return percentage / 100.0
        return percentage

    def _silent(self, now_ns: int) -> bool:
        return self._received_ns is not None and now_ns - self._received_ns > BATTERY_SILENCE_NS

    def level(self, now_ns: int) -> float | None:
        """Return the charge of the battery, 0..1; None without a recent, usable reading."""
        return self._level if self._measured and not self._silent(now_ns) else None

    @property
    def needs_charge(self) -> bool:
        """Whether the battery fell below its reserve and has not been charged since."""
        return self._empty

    def went_well(self) -> None:
        """Record a successful task."""
        self._failures = 0

    def went_wrong(self, now_ns: int, reason: str) -> None:
        """Record a failed task and back off so that other robots can try it."""
        pause_ns = min(self.settings.pause_ns * 2**self._failures, PAUSE_NS_MAX)
        self._failures = min(self._failures + 1, DOUBLINGS_MAX)
        self._paused_until_ns = now_ns + pause_ns
        self._pause_reason = reason

    def resume(self) -> None:
        """End the backoff, because its cause has been removed."""
        self._paused_until_ns = 0

    def refusal(self, now_ns: int) -> TaskRefusal | None:
        """Return why the robot declines tasks, or None if it accepts them."""
        if now_ns < self._paused_until_ns:
            text = f'it leaves tasks to others for a moment: {self._pause_reason}'
            return TaskRefusal('failure', text)
        if not self.settings.reserve or self._received_ns is None:
            return None
        if self.level(now_ns) is None:
            return TaskRefusal('battery_unknown', self._why_unknown(now_ns))
        if self._empty:
            enough = self.settings.charged
            text = f'its battery is at {self._level:.0%}; it works again from {enough:.0%} on'
            return TaskRefusal('battery_low', text)
        return None

    def _why_unknown(self, now_ns: int) -> str:
        if self._silent(now_ns):
            return f'no message from its battery for {BATTERY_SILENCE_NS // SECOND} s'
        if self._unit_unclear:
            return 'its battery percentage may be a fraction or per cent; set battery_unit'
        return (
            'its battery percentage is 0, unset or invalid; battery_reserve: 0 disables the check'
        )

    def range_m(self, unlimited_m: float) -> float:
        """
        Return how far the robot can drive before its battery reaches the reserve.

        :param unlimited_m: value to return if the range is unknown.
        """
        if not self.settings.range_m or self._level is None:
            return unlimited_m
        return max(0.0, self._level - self.settings.reserve) * self.settings.range_m


def _is_level(fraction: float) -> bool:
    # Exactly 0 is the default of a field that the driver has not filled in.
    return 0.0 < fraction <= FULL_MAX
