"""
One robot of a fleet: the production core of nav_worker between a runtime and a model of Nav2.

This module replaces only the ROS side of the worker: its action client and `tasks.serve`.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NoReturn

from swarm_consensus.core.runtime_types.config import SECOND
from swarm_consensus.core.runtime_types.events import Input
from swarm_consensus.features.tasks.messages import (
    TaskEnded,
    TaskRenewal,
    TaskStop,
    WorkerConditionUpdate,
    WorkerPause,
    WorkerUpdate,
)
from swarm_consensus.features.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.tasks.protocol.execution.duty import Duty, DutySettings
from swarm_consensus.features.tasks.protocol.execution.execution import (
    CallEnd,
    ExecutionOutcome,
    ExecutionPlan,
    ExecutionResult,
)
from swarm_consensus.features.tasks.protocol.execution.motion import RobotLocation
from swarm_consensus.features.tasks.protocol.execution.nav2_driver import Nav2Driver, Place
from swarm_consensus.features.tasks.protocol.execution.worker_core import WorkerCore
from swarm_consensus.features.tasks.protocol.operations import ReportKind
from swarm_consensus.simulation.fleet.body import SPEED_MPS, KinematicBody
from swarm_consensus.simulation.nav2.model import GoalEnd, Nav2Model, Nav2State

STEP_NS = SECOND // 10
# The defaults of `tasks.serve` and nav_worker: report period, time to stop, `place_tolerance`.
REPORT_NS, STOP_NS, NEAR_M = SECOND, SECOND, 1.0
_ENDS = {
    GoalEnd.SUCCEEDED: CallEnd.SUCCEEDED,
    GoalEnd.CANCELED: CallEnd.CANCELLED,
    GoalEnd.ABORTED: CallEnd.ABORTED,
}
_KINDS = {
    ExecutionOutcome.DONE: ReportKind.DONE,
    ExecutionOutcome.FAILED: ReportKind.FAILED,
    ExecutionOutcome.HANDED_BACK: ReportKind.STOPPED,
}


class _ActionClient:
    """Connects a `Nav2Driver` to the model; implements `NavigatorPort`."""

    def __init__(self, nav2: Nav2Model) -> None:
        self.driver = Nav2Driver(self)
        self._nav2 = nav2
        self._now_ns = 0

    def send(self, goal: int, place: Place, yaw: float) -> None:
        if not self._nav2.send(goal, (*place[:2], yaw), self._now_ns / SECOND):
            self.driver.ended(self._now_ns, goal, CallEnd.REJECTED)

    def cancel(self, goal: int) -> None:
        self._nav2.cancel(goal)

    def cancel_all(self) -> None:
        self._nav2.cancel(self._nav2.goal)
        self.driver.cleared()

    def poll(self, now_ns: int) -> None:
        self._now_ns, nav2 = now_ns, self._nav2
        if isinstance(nav2.goal, int):
            self.driver.feedback(now_ns, nav2.goal, nav2.recoveries)
        for end in nav2.take_results():
            assert isinstance(end.goal, int)
            self.driver.ended(now_ns, end.goal, _ENDS[end.status], end.code, end.text)
        active = nav2.state is Nav2State.ACTIVE
        self.driver.observe(now_ns, active or nav2.state is Nav2State.INACTIVE, active)


class FleetRobot:
    """
    A worker, its Nav2 and its body. Inject faults through `nav2` and `body`.

    :param put: passes a request to the robot's runtime.
    """

    def __init__(
        self, name: str, body: KinematicBody, put: Callable[[Input], None], now_ns: int
    ) -> None:
        self.body = body
        self.nav2 = Nav2Model(body)
        self._client = _ActionClient(self.nav2)
        self.worker = WorkerCore(now_ns, Duty(DutySettings()), self._client.driver)
        self._name, self._put = name, put
        self._orders: list[tuple[int, TaskRenewal | TaskStop]] = []
        self._running: TaskRenewal | None = None
        self._ended: dict[int, TaskEnded] = {}
        self._stop_reason = ''
        self._valid_until_ns = self._report_ns = now_ns

    def order(self, now_ns: int, order: TaskRenewal | TaskStop) -> None:
        """Queue an order for the next step, since the runtime is still in its own."""
        self._orders.append((now_ns, order))

    def step(self, now_ns: int) -> None:
        """Advance by STEP_NS."""
        # As behind a gate, the robot stands when Nav2 is silent or the worker holds it.
        velocity = self.nav2.step(now_ns / SECOND)
        if velocity is not None and not self.worker.gate_hold:
            self.body.move(velocity, STEP_NS / SECOND)
        self._client.poll(now_ns)
        self.worker.locate(now_ns, RobotLocation(now_ns, *self.body.at, self.body.at))
        orders, self._orders = self._orders, []
        for sent_ns, order in orders:
            if isinstance(order, TaskStop):
                self._on_stop(now_ns, order)
            else:
                self._on_go(sent_ns, order)
        if self._running is not None and now_ns >= self._valid_until_ns:
            self._stop(now_ns, 'the robot no longer renews the task')
        self._finish(self.worker.step(now_ns))
        if now_ns >= self._report_ns:
            self._report_ns = now_ns + REPORT_NS
            self._report(now_ns)

    def _on_go(self, now_ns: int, go: TaskRenewal) -> None:
        task, running = go.record.task, self._running
        # A later award waits for its next renewal while the robot stops.
        if go.record.award in self._ended or (running and running.record.award != go.record.award):
            return
        self._running, self._valid_until_ns = go, now_ns + go.valid_ns - STOP_NS
        place = task.x_m, task.y_m, task.z_m
        if running is not None:
            self.worker.move(now_ns, place)
            return
        opens_ns, closes_ns = (
            max(1, time_ms - go.clock_ms) * SECOND // 1000 if time_ms else 0
            for time_ms in (task.opens_ms, task.closes_ms)
        )
        plan = ExecutionPlan((), round(task.work * SECOND), opens_ns, closes_ns, NEAR_M)
        self._finish(self.worker.begin(now_ns, place, plan, _no_work))

    def _on_stop(self, now_ns: int, stop: TaskStop) -> None:
        if self._running is not None and self._running.record.award == stop.award:
            self._stop(now_ns, stop.reason)
        else:
            stopped = TaskEnded(stop.task, stop.award, ReportKind.STOPPED, stop.reason)
            self._put(self._ended.setdefault(stop.award, stopped))

    def _stop(self, now_ns: int, reason: str) -> None:
        self._stop_reason = self._stop_reason or reason
        self.worker.stop(now_ns)

    def _finish(self, result: ExecutionResult | None) -> None:
        if result is not None and self._running is not None:
            record, reason = self._running.record, result.reason or self._stop_reason
            ended = TaskEnded(record.name, record.award, _KINDS[result.outcome], reason)
            self._ended[record.award], self._running, self._stop_reason = ended, None, ''
            self._put(ended)

    def _report(self, now_ns: int) -> None:
        if refusal := self.worker.refusal(now_ns):
            self._put(WorkerConditionUpdate(code=refusal.code, reason=refusal.text))
            self._put(WorkerUpdate(None) if self.worker.off_duty else WorkerPause())
        else:
            self._put(WorkerConditionUpdate())
            self._put(WorkerUpdate(Worker(self._name, *self.body.at[:2], speed_mps=SPEED_MPS)))


def _no_work(*_: object) -> NoReturn:
    raise AssertionError('the plan of a simulated robot has no works')
