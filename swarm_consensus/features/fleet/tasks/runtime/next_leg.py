"""Tells right of way where a robot goes after a pickup, so that its route is ready in time."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.allocation.distances import end_position
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.fleet.tasks.protocol.itinerary import DROPOFF, PICKUP
from swarm_consensus.features.fleet.tasks.protocol.operations import ReportKind
from swarm_consensus.features.fleet.tasks.runtime.held_tasks import HeldTask

# A route holds floor at once, so the leg is announced only this long before the work should end.
LEAD_NS = SECOND // 2
# It is withdrawn while the work is overdue by more than this.
OVERDUE_NS = 2 * SECOND


@value
class ExpectedGoal:
    """A place, and the expected work there."""

    point: Point
    work_s: float


class NextLeg:
    """The goal that the robot's driver is about to get, or None; get it from `Core.shared`."""

    def __init__(self) -> None:
        self.goal: ExpectedGoal | None = None

    def update(self, worker: Worker | None, tasks: Iterable[HeldTask], now_ns: int) -> None:
        """Derive the goal from the robot's tasks."""
        self.goal = None
        for held in tasks:
            if worker and held.planned and _leaves_soon(held, worker, now_ns):
                x_m, y_m, _ = end_position(held.planned)
                self.goal = ExpectedGoal((x_m, y_m), held.record.task.work / worker.rate)


def _leaves_soon(held: HeldTask, worker: Worker, now_ns: int) -> bool:
    if held.stopping or not held.going:
        return False
    if held.report is not None:
        return held.step == PICKUP and held.report.kind is ReportKind.DONE
    elapsed_ns = now_ns - held.begun_ns
    if held.step == DROPOFF:
        return elapsed_ns <= OVERDUE_NS
    work_ns = held.record.task.work / worker.rate * SECOND
    # Without a stated amount of work, only its report tells when it ends.
    return held.step == PICKUP and work_ns > 0 and -LEAD_NS <= elapsed_ns - work_ns <= OVERDUE_NS
