"""Follows the task orders of a runtime in place of `tasks.serve`."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import NoReturn

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.runtime_types.events import Input
from swarm_consensus.features.tasks.messages import (
    TaskEnded,
    TaskRenewal,
    TaskStepRenewal,
    TaskStop,
)
from swarm_consensus.features.tasks.protocol.execution.execution import (
    ExecutionOutcome,
    ExecutionPlan,
    ExecutionResult,
)
from swarm_consensus.features.tasks.protocol.execution.worker_core import WorkerCore
from swarm_consensus.features.tasks.protocol.itinerary import APPROACH, PICKUP, REPEATED_PICKUP
from swarm_consensus.features.tasks.protocol.operations import ReportKind
from swarm_consensus.features.tasks.worker.settings import NavWorkerSettings

# The default time that a robot has to stop.
STOP_NS = SECOND


class RuntimeOrders:
    """Starts and stops the tasks of a worker, and reports their results to its runtime."""

    def __init__(
        self, worker: WorkerCore, put: Callable[[Input], None], settings: NavWorkerSettings
    ) -> None:
        self._worker = worker
        self._put = put
        self._settings = settings
        # The orders since the last step, each with the time at which it was sent.
        self.queued: list[tuple[int, TaskRenewal | TaskStop]] = []
        self._running: TaskRenewal | None = None
        self._valid_until_ns = 0
        self._stop_reason = ''
        self._approached = ''
        self._ended: dict[int, TaskEnded] = {}

    @property
    def has_task(self) -> bool:
        """Whether the worker executes a task."""
        return self._running is not None

    def step(self, now_ns: int) -> None:
        """Apply the queued orders, and step the worker."""
        orders = self.queued
        self.queued = []
        for sent_ns, order in orders:
            if isinstance(order, TaskStop):
                self._on_stop(now_ns, order)
            else:
                self._on_go(sent_ns, order)
        if self._running is not None and now_ns >= self._valid_until_ns:
            self._stop(now_ns, 'the robot no longer renews the task')
        self._finish(self._worker.step(now_ns))

    def _on_go(self, now_ns: int, go: TaskRenewal) -> None:
        task = go.record.task
        running = self._running
        # A later award waits for its next renewal while the robot stops.
        if go.record.award in self._ended or (running and running.record.award != go.record.award):
            return
        self._running = go
        self._valid_until_ns = now_ns + go.valid_ns - STOP_NS
        place = task.x_m, task.y_m, task.z_m
        if running is not None:
            self._worker.move(now_ns, place)
            return
        opens_ns, closes_ns = (
            max(1, time_ms - go.clock_ms) * MILLISECOND if time_ms else 0
            for time_ms in (task.opens_ms, task.closes_ms)
        )
        plan = ExecutionPlan(
            stay_ns=round(task.work / self._settings.rate * SECOND),
            opens_ns=opens_ns,
            closes_ns=closes_ns,
            near_m=self._settings.place_tolerance,
        )
        if isinstance(go, TaskStepRenewal):
            step = go.itinerary.step
            at = go.itinerary.place
            plan = replace(plan, step=step, heading=at.heading if at.has_heading else None)
            if step == PICKUP and task.task != self._approached:
                self._finish(ExecutionResult(ExecutionOutcome.HANDED_BACK, REPEATED_PICKUP))
                return
            self._approached = task.task if step == APPROACH else ''
        self._finish(self._worker.begin(now_ns, place, plan, _no_work))

    def _on_stop(self, now_ns: int, stop: TaskStop) -> None:
        if self._running is not None and self._running.record.award == stop.award:
            self._stop(now_ns, stop.reason)
        else:
            stopped = TaskEnded(stop.task, stop.award, ReportKind.STOPPED, stop.reason)
            self._put(self._ended.setdefault(stop.award, stopped))

    def _stop(self, now_ns: int, reason: str) -> None:
        self._stop_reason = self._stop_reason or reason
        self._worker.stop(now_ns)

    def _finish(self, result: ExecutionResult | None) -> None:
        if result is None or self._running is None:
            return
        record = self._running.record
        reason = result.reason or self._stop_reason
        ended = TaskEnded(record.name, record.award, result.kind, reason)
        self._ended[record.award] = ended
        self._running = None
        self._stop_reason = ''
        self._put(ended)


def _no_work(*_: object) -> NoReturn:
    raise AssertionError('the plan of a simulated robot has no works')
