"""
Connects a worker to its runtime in place of ROS, `tasks.serve` and nav_worker's handler.

The decisions are those of `OrderProtocol` and `WorkerCore`. Here, no message is lost or delayed.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple, NoReturn

from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.fleet.tasks.messages import (
    TaskEnded,
    TaskRenewal,
    TaskStepRenewal,
    TaskStop,
    WorkerConditionUpdate,
    WorkerPause,
    WorkerUpdate,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.fleet.tasks.protocol.execution.assignment import AssignedTask, TaskEnd
from swarm_consensus.features.fleet.tasks.protocol.execution.execution import ExecutionResult
from swarm_consensus.features.fleet.tasks.protocol.execution.orders import (
    AwardReport,
    CancelHandler,
    HandlerResult,
    MoveTask,
    OrderEffect,
    OrderProtocol,
    ReadTaskData,
    SendReport,
    StartHandler,
)
from swarm_consensus.features.fleet.tasks.protocol.execution.worker_core import WorkerCore
from swarm_consensus.features.fleet.tasks.protocol.explanations import UNKNOWN
from swarm_consensus.features.fleet.tasks.protocol.itinerary import APPROACH, TRANSPORT
from swarm_consensus.features.fleet.tasks.protocol.operations import REASON_CHARACTERS_MAX
from swarm_consensus.features.fleet.tasks.worker.plans import execution_plan, offered_capabilities
from swarm_consensus.features.fleet.tasks.worker.settings import NavWorkerSettings


class _SentOrder(NamedTuple):
    sent_ns: int
    order: TaskRenewal | TaskStop


class RuntimeOrders:
    """
    Passes the orders of a runtime to a worker, and its reports back.

    :param stop_ns: the runtime's `tasks_stop_time`.
    :ivar on_duty: whether the last report has offered the robot for tasks.
    """

    def __init__(
        self,
        robot: str,
        worker: WorkerCore,
        *,
        put: Callable[[Input], None],
        settings: NavWorkerSettings,
        stop_ns: int,
    ) -> None:
        self.on_duty = False
        self._robot = robot
        self._worker = worker
        self._put = put
        self._settings = settings
        self._protocol = OrderProtocol(stop_ns)
        self._queued: list[_SentOrder] = []
        # The award that the worker executes.
        self._award: int | None = None

    @property
    def has_task(self) -> bool:
        """Whether the worker executes a task."""
        return self._award is not None

    @property
    def has_orders(self) -> bool:
        """Whether orders wait for the next step."""
        return bool(self._queued)

    def queue(self, now_ns: int, order: TaskRenewal | TaskStop) -> None:
        """Keep an order for the next step."""
        self._queued.append(_SentOrder(now_ns, order))

    def step(self, now_ns: int) -> None:
        """Apply the queued orders, and step the worker."""
        protocol = self._protocol
        queued = self._queued
        self._queued = []
        for sent_ns, order in queued:
            if isinstance(order, TaskStop):
                self._carry_out(now_ns, protocol.stop(order.task, order.award, order.reason))
            else:
                self._carry_out(sent_ns, protocol.go(sent_ns, task_of(order), order.valid_ns))
        self._carry_out(now_ns, protocol.expire(now_ns))
        if (result := self._worker.step(now_ns)) is not None:
            self._finish(now_ns, result)

    def report(self, now_ns: int) -> None:
        """Send the robot's availability, and the reports that the runtime has requested again."""
        availability = self._worker.availability(now_ns)
        refusal = availability.refusal
        battery = UNKNOWN if availability.battery is None else availability.battery
        self.on_duty = refusal is None
        if refusal is None:
            self._put(WorkerConditionUpdate(battery))
            self._put(WorkerUpdate(self._offer(availability.range_m)))
        else:
            text = refusal.text[:REASON_CHARACTERS_MAX]
            self._put(WorkerConditionUpdate(battery, refusal.code, text))
            self._put(WorkerPause() if availability.pause else WorkerUpdate(None))
        for report in self._protocol.unaccepted_reports():
            self._send(report)
            self._protocol.resent_report_accepted(report.award)

    def _offer(self, range_m: float) -> Worker:
        settings = self._settings
        assert self._worker.position is not None
        x_m, y_m = self._worker.position
        return Worker(
            robot=self._robot,
            x_m=x_m,
            y_m=y_m,
            speed_mps=settings.speed,
            rate=settings.rate,
            payload_kg=settings.payload,
            capabilities=(*offered_capabilities(settings), TRANSPORT),
            range_m=range_m,
        )

    def _carry_out(self, now_ns: int, effects: list[OrderEffect]) -> None:
        protocol = self._protocol
        for effect in effects:
            match effect:
                case ReadTaskData():
                    # Only works read the data of a task, and a simulated robot has none.
                    self._carry_out(now_ns, protocol.data_read(effect.award, b''))
                case StartHandler():
                    self._begin(now_ns, effect.task)
                case MoveTask(task=task):
                    self._worker.move(now_ns, (task.x, task.y, task.z))
                case CancelHandler():
                    self._worker.stop(now_ns)
                case SendReport(report=report):
                    self._send(report)
                    following = protocol.report_answered(now_ns, report.award, accepted=True)
                    self._carry_out(now_ns, following)

    def _begin(self, now_ns: int, task: AssignedTask) -> None:
        self._award = task.award
        plan = execution_plan(self._settings, task)
        refused = self._worker.begin(now_ns, (task.x, task.y, task.z), plan, _no_work)
        if refused is not None:
            self._finish(now_ns, refused)

    def _finish(self, now_ns: int, result: ExecutionResult) -> None:
        award = self._award
        assert award is not None
        self._award = None
        end = TaskEnd(result.kind, result.reason)
        self._carry_out(now_ns, self._protocol.handler_ended(award, HandlerResult(end)))

    def _send(self, report: AwardReport) -> None:
        self._put(TaskEnded(report.task, report.award, report.kind, report.reason))


def task_of(go: TaskRenewal) -> AssignedTask:
    """Return the task that a real worker receives for a GO, by way of its ROS message."""
    task = go.record.task

    def from_now_s(time_ms: int) -> float:
        # A time in the past must not become 0, which means no limit.
        return max(1, time_ms - go.clock_ms) / MS_PER_S if time_ms else 0.0

    assigned = AssignedTask(
        task=task.task,
        award=go.record.award,
        x=task.x_m,
        y=task.y_m,
        z=task.z_m,
        work=task.work,
        worth=task.worth,
        payload=task.payload_kg,
        capabilities=task.capabilities,
        robots=task.robots,
        opens_in=max(0, task.opens_ms - go.clock_ms) / MS_PER_S,
        closes_in=from_now_s(task.closes_ms),
        deadline_in=from_now_s(task.deadline_ms),
        group=task.group,
        order=task.order,
    )
    if not isinstance(go, TaskStepRenewal):
        return assigned
    step = go.itinerary.step
    place = go.itinerary.place
    return replace(
        assigned,
        work=0.0 if step == APPROACH else task.work,
        step=step,
        location=place.location,
        heading=place.heading if place.has_heading else None,
    )


def _no_work(*_: object) -> NoReturn:
    raise AssertionError('the plan of a simulated robot has no works')
