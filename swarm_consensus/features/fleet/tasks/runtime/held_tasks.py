"""Tasks awarded to a robot, and its predicted state after completing them."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.allocation.distances import (
    TaskDistances,
    end_position,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import NUMBER_MAX, Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import ReportKind
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord

# A task that is this late is expected to take as long again as it is late. Otherwise a stuck robot
# would bid as if it were free now, and keep open tasks from idle robots.
OVERDUE_S = 10.0


@value
class FinalReport:
    """How a robot's work on a task, or on a step of a transport, has ended."""

    kind: ReportKind
    reason: str


@dataclass(slots=True)
class HeldTask:
    """A task that the log has awarded to this robot."""

    record: TaskRecord
    # The remaining work as robots bid for it; see `TaskBook.planned`.
    planned: Task | None = None
    # The step of a transport that the award is for; empty for other tasks.
    step: str = ''
    # The earlier boot of this robot that was awarded the task; None for the current boot.
    former_boot: int | None = None

    # Whether the worker was ordered to start, by this boot or possibly by an earlier one.
    going: bool = False
    # The start, and the estimated end from distance and work; 0 unless this boot has started it.
    begun_ns: int = 0
    end_ns: int = 0

    # Whether the task must stop. The worker has received a STOP only if `going` is true as well.
    stopping: bool = False
    stop_reason: str = ''
    # Whether the stop had a cause other than the worker, so that it does not count against it.
    stop_imposed: bool = False

    # Whether the log needs no report of the start, since it has one or the boot is an earlier one.
    start_reported: bool = False
    # The report that ends the award; None until the outcome is known.
    report: FinalReport | None = None
    # Whether a report is in flight. There is at most one.
    reporting: bool = False
    # Earliest time of the next report.
    retry_ns: int = 0


def worker_to_come(
    worker: Worker | None, tasks: Iterable[HeldTask], now_ns: int, distances: TaskDistances
) -> Worker | None:
    """Return the predicted state of a robot after it completes all its held tasks."""
    if worker is None:
        return None
    for held in sorted(tasks, key=lambda each: each.record.award):
        task = held.planned or held.record.task
        if held.end_ns:
            late_s = (now_ns - held.end_ns) / SECOND
            left_s = late_s if late_s > OVERDUE_S else max(0.0, -late_s)
        else:
            left_s = worker.free_in_s + needs_s(worker, task, distances)
        x_m, y_m, z_m = end_position(task)
        worker = Worker(
            robot=worker.robot,
            x_m=x_m,
            y_m=y_m,
            z_m=z_m,
            speed_mps=worker.speed_mps,
            rate=worker.rate,
            payload_kg=worker.payload_kg,
            capabilities=worker.capabilities,
            range_m=max(0.0, worker.range_m - distances.total_m(worker, task)),
            # Round up to whole seconds so that bids are not recomputed on every tick.
            free_in_s=min(NUMBER_MAX, float(math.ceil(left_s))),
        )
    return worker


def needs_s(worker: Worker, task: Task, distances: TaskDistances) -> float:
    """Return a robot's travel plus work time for a task, from its current position."""
    return distances.total_m(worker, task) / worker.speed_mps + task.work / worker.rate
