"""Tasks awarded to a robot, and its predicted state after completing them."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.tasks.protocol.allocation.distances import TaskDistances, end_position
from swarm_consensus.features.tasks.protocol.allocation.values import NUMBER_MAX, Task, Worker
from swarm_consensus.features.tasks.protocol.operations import ReportKind
from swarm_consensus.features.tasks.protocol.record import TaskRecord

# A task that is this late is expected to take as long again as it is late. Otherwise a stuck robot
# would bid as if it were free now, and keep open tasks from idle robots.
OVERDUE_S = 10.0


@dataclass(slots=True)
class HeldTask:
    """
    A task that the log has awarded to this robot.

    :ivar going: whether the user's node was told to start.
    :ivar stop_told: whether the user's node was told to stop.
    :ivar stop_reason: reason for the stop request.
    :ivar imposed: whether the stop request had a cause other than the worker.
    :ivar report: final report to submit; None until it is known.
    :ivar said: whether a report for the task is in flight.
    :ivar end_ns: estimated completion time, from distance and work; 0 if the task has not started.
    :ivar former: earlier boot of this robot that was awarded the task; 0 for the current boot.
    :ivar step: the step of a transport that the award is for; empty for other tasks.
    """

    record: TaskRecord
    going: bool = False
    stop_told: bool = False
    stop_reason: str = ''
    imposed: bool = False
    report: tuple[ReportKind, str] | None = None
    said: bool = False
    started: bool = False
    retry_ns: int = 0
    end_ns: int = 0
    former: int = 0
    step: str = ''
    planned: Task | None = None


def worker_to_come(
    worker: Worker | None, held: Iterable[HeldTask], now_ns: int, distances: TaskDistances
) -> Worker | None:
    """Return the predicted state of a robot after it completes all its held tasks."""
    if worker is None:
        return None
    for mine in sorted(held, key=lambda each: each.record.award):
        task = mine.planned or mine.record.task
        if mine.end_ns:
            late_s = (now_ns - mine.end_ns) / SECOND
            left_s = late_s if late_s > OVERDUE_S else max(0.0, -late_s)
        else:
            left_s = worker.free_in_s + needs_s(worker, task, distances)
        worker = Worker(
            worker.robot,
            *end_position(task),
            worker.speed_mps,
            worker.rate,
            worker.payload_kg,
            worker.capabilities,
            max(0.0, worker.range_m - distances.total_m(worker, task)),
            # Round up to whole seconds so that bids are not recomputed on every tick.
            min(NUMBER_MAX, float(math.ceil(left_s))),
        )
    return worker


def needs_s(worker: Worker, task: Task, distances: TaskDistances) -> float:
    """Return a robot's travel plus work time for a task, from its current position."""
    return distances.total_m(worker, task) / worker.speed_mps + task.work / worker.rate
