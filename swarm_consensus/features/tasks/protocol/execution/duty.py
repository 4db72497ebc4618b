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
        # The last measured level, and whether the newest message had one.
        self._level: float | None = None
        self._measured = False
        self._heard_ns: int | None = None
        self._unit = BatteryUnit()
        self._unclear = False
        self._empty = False
        self._failures = 0
        self._paused_until_ns = 0
        self._reason = ''

    def battery(self, now_ns: int, percentage: float, charge: float, capacity: float) -> None:
        """Process a battery reading; the arguments are sensor_msgs/BatteryState fields."""
        if self._silent(now_ns):
            # The driver may have been replaced.
            self._unit = BatteryUnit()
        self._heard_ns = now_ns
        ratio = charge / capacity if capacity > 0.0 and charge > 0.0 else math.nan
        read: float | None = percentage / 100.0 if self.settings.unit == 'percent' else percentage
        if self.settings.unit == 'auto':
            read = self._unit.level(now_ns, percentage, ratio)
        self._unclear = read is None
        levels = read or 0.0, ratio
        # Exactly 0 is the default of a field that the driver has not filled in.
        level = next((each for each in levels if 0.0 < each <= FULL_MAX), None)
        self._measured = level is not None
        if level is not None:
            enough = self.settings.charged if self._empty else self.settings.reserve
            self._level, self._empty = min(level, 1.0), level < enough

    def _silent(self, now_ns: int) -> bool:
        return self._heard_ns is not None and now_ns - self._heard_ns > BATTERY_SILENCE_NS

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
        self._failures = min(self._failures + 1, 10)
        self._paused_until_ns = now_ns + pause_ns
        self._reason = reason

    def resume(self) -> None:
        """End the backoff, because its cause has been removed."""
        self._paused_until_ns = 0

    def refusal(self, now_ns: int) -> TaskRefusal | None:
        """Return why the robot declines tasks, or None if it accepts them."""
        if now_ns < self._paused_until_ns:
            return TaskRefusal('failure', f'it leaves tasks to others for a moment: {self._reason}')
        if not self.settings.reserve or self._heard_ns is None:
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
        if self._unclear:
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
