"""How much a robot needs a charge, from its level and from what it is doing."""

from __future__ import annotations

from enum import IntEnum

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.charging.protocol.battery import TOP_MARGIN, BatteryGauge

# An idle robot charges below this level.
EARLY = 0.7
# A robot that interrupts its work gains at least this much.
GAIN = 0.3
# A holder calls the next robot when its own level is this far from full.
CALL_AHEAD = 0.05
# An urgent robot stays so until its level is this far above the limit.
HYSTERESIS = 0.02
# After this long without a task, no further step of one follows.
SETTLE_NS = 3 * SECOND
# After this long without a task, there is little work.
IDLE_NS = 15 * SECOND


class Urgency(IntEnum):
    """How soon a robot must charge."""

    NONE = 0
    # It queues, and keeps working.
    EARLY = 1
    # It finishes its task, and takes no other.
    URGENT = 2
    # It hands back its task.
    CRITICAL = 3


class ChargeNeed:
    """
    Judges the level of a robot that is not on its way to a charger.

    :ivar is_settled: whether the robot has had no task for SETTLE_NS.
    :ivar is_engaged: whether it carries a load or a mission has it.
    """

    def __init__(self, gauge: BatteryGauge) -> None:
        self.urgency = Urgency.NONE
        self.is_settled = False
        self.is_engaged = False
        self._gauge = gauge
        self._is_idle = False
        self._may_go_early = True
        # When the robot last had a task; None before the first step.
        self._busy_ns: int | None = None

    @property
    def room_level(self) -> float:
        """The level below which a holder makes room for a robot that is not urgent."""
        return max(self._gauge.charged, self._early_with_work)

    @property
    def _early_with_work(self) -> float:
        gauge = self._gauge
        return min(gauge.settings.battery_early, min(gauge.full, gauge.top) - 2 * TOP_MARGIN)

    def observe(self, now_ns: int, *, has_task: bool, lent: bool, loaded: bool) -> None:
        """Record what the robot is doing; `lent` says that a mission has it."""
        if has_task:
            self._busy_ns = now_ns
        elif self._busy_ns is None:
            self._busy_ns = now_ns - SETTLE_NS
        self.is_engaged = lent or loaded
        self.is_settled = now_ns - self._busy_ns >= SETTLE_NS
        self._is_idle = now_ns - self._busy_ns >= IDLE_NS and not self.is_engaged
        # A robot with a load queues during its transport, and goes once it has delivered.
        self._may_go_early = not lent and not (loaded and self.is_settled)

    def judge(self, level: float, way_share: float | None) -> None:
        """
        Update `urgency`.

        :param way_share: the charge for the drive to a charger; None if the range is unknown.
        """
        gauge = self._gauge
        reserve = gauge.settings.battery_reserve
        midpoint = (reserve + gauge.charged) / 2
        early = min(max(EARLY, gauge.charged), gauge.top - 2 * TOP_MARGIN)
        # Without a range, only a well charged robot takes the tasks by which it learns one.
        low = gauge.charged if way_share is None else reserve + way_share
        eager = gauge.charged if self.is_settled else midpoint
        if self._is_idle:
            low = max(low, midpoint)
            eager = early
        # A robot may also be charged by hand.
        recovered = min(max(low + HYSTERESIS, gauge.charged), gauge.full)
        stays_urgent = self.urgency >= Urgency.URGENT and level < recovered
        eager = max(eager, self._early_with_work)
        if gauge.is_low or level < min(reserve / 2 + (way_share or 0.0), early):
            self.urgency = Urgency.CRITICAL
        elif stays_urgent or level < min(low, early):
            self.urgency = Urgency.URGENT
        elif level < eager and self._may_go_early:
            self.urgency = Urgency.EARLY
        else:
            self.urgency = Urgency.NONE

    def take_target(self, level: float) -> float | None:
        """End the need. Return the level up to which the robot takes no tasks, if there is one."""
        gauge = self._gauge
        came_early = level >= self.room_level and self.urgency < Urgency.URGENT
        self.urgency = Urgency.NONE
        return (
            None if came_early else max(gauge.charged, min(gauge.full - CALL_AHEAD, level + GAIN))
        )
