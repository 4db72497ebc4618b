"""Decides from the battery level and recent failures whether a robot may accept tasks."""

from __future__ import annotations

from swarm_consensus.core.base.reasons import LEAVES_TASKS
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.charging.protocol.battery import BatteryGauge
from swarm_consensus.features.fleet.driving.protocol.refusal import TaskRefusal

# The backoff after failures doubles up to this limit.
PAUSE_NS_MAX = 60 * SECOND
# Further failures are not counted, which keeps the power of two small.
DOUBLINGS_MAX = 10


class Duty:
    """
    Availability of one robot for tasks.

    :param pause_ns: how long the robot declines tasks after it failed to carry one out.
    """

    def __init__(self, battery: BatteryGauge, pause_ns: int = 5 * SECOND) -> None:
        self.battery = battery
        self._pause_ns = pause_ns
        # Tasks that have failed in a row, and the backoff that the last one has caused.
        self._failures = 0
        self._paused_until_ns = 0
        self._pause_reason = ''
        self._driver_was_available = False

    def went_well(self) -> None:
        """Record a successful task."""
        self._failures = 0

    def went_wrong(self, now_ns: int, reason: str) -> None:
        """Record a failed task and back off so that other robots can try it."""
        pause_ns = min(self._pause_ns * 2**self._failures, PAUSE_NS_MAX)
        self._failures = min(self._failures + 1, DOUBLINGS_MAX)
        self._paused_until_ns = now_ns + pause_ns
        self._pause_reason = reason

    def observe_driver(self, *, is_available: bool) -> None:
        """End the backoff when the driver becomes available, because that removes its cause."""
        if is_available and not self._driver_was_available:
            self._paused_until_ns = 0
        self._driver_was_available = is_available

    def refusal(self, now_ns: int) -> TaskRefusal | None:
        """Return why the robot declines tasks, or None if it accepts them."""
        if now_ns < self._paused_until_ns:
            return TaskRefusal('failure', LEAVES_TASKS.format(reason=self._pause_reason))
        battery = self.battery
        if not battery.settings.battery_reserve or not battery.has_driver:
            return None
        level = battery.level(now_ns)
        if level is None:
            return TaskRefusal('battery_unknown', battery.why_unknown(now_ns))
        if not battery.is_low:
            return None
        text = f'its battery is at {level:.0%}'
        if source := battery.estimated_from:
            text += f', estimated from {source}'
        return TaskRefusal('battery_low', f'{text}; it works again from {battery.charged:.0%} on')

    def range_m(self, now_ns: int, unlimited_m: float) -> float:
        """
        Return how far the robot can drive before its battery reaches the reserve.

        :param unlimited_m: value to return if the range is unknown.
        """
        settings = self.battery.settings
        level = self.battery.level(now_ns)
        if not settings.battery_range or level is None:
            return unlimited_m
        return max(0.0, level - settings.battery_reserve) * settings.battery_range
