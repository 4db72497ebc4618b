"""
Task worker: runs a user's coroutine for each task that the swarm assigns to the robot.

`OrderProtocol` decides what happens to each task. This module converts the ROS messages, carries
out the protocol's effects as jobs of a loop, and reports the robot's state.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from contextlib import suppress
from dataclasses import dataclass, replace
import logging
import threading
import time
from typing import Any, ParamSpec

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.client.loops import Job, Loop, finally_await, race, wait_for_all
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import SwarmClientError
from swarm_consensus.features.fleet.tasks.client.worker_calls import Handler, WorkerCalls
from swarm_consensus.features.fleet.tasks.node.convert import SEE_STEP
from swarm_consensus.features.fleet.tasks.protocol.execution.assignment import AssignedTask, TaskEnd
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
from swarm_consensus.msg import TaskOrder, TaskStep, WorkerCondition, WorkerState

# Interval for reporting the robot's position.
STATE_PERIOD_S = 1.0
# Query the stop time periodically, since a restart may change it.
STOP_TIME_PERIOD_S = 60.0
# Delay before retrying a request that the robot did not answer or accept.
RETRY_S = 0.5
# The expiry of a GO is checked at least this often, since a renewal may also bring it forward.
EXPIRY_PERIOD_S = 1.0
# Time allowed for the last message to be sent before the client may be closed.
FLUSH_S = 0.1
# An order with a larger number is invalid; this is far above all that a robot sends.
ORDER_NUMBER_MAX = 1e15
WORKER_ENDED = 'the worker of the robot has ended'

P = ParamSpec('P')


@dataclass
class _RunningHandler:
    """
    The job of a user's handler.

    :param ended_before_stop: whether it was done when it was to be cancelled, so the task counts.
    """

    job: Job[object]
    ended_before_stop: bool = False


class TaskWorker:
    """
    Serves the tasks of one robot.

    :param handler: carries out a task.
    :param state: returns the robot's current state and condition to publish.
    :param moved: called with a running task whenever its position changes.
    """

    def __init__(
        self,
        calls: WorkerCalls,
        loop: Loop,
        handler: Handler,
        state: Callable[[], tuple[WorkerState, WorkerCondition]],
        moved: Callable[[AssignedTask], object] | None = None,
    ) -> None:
        self._calls = calls
        self._loop = loop
        self._handler = handler
        self._state = state
        self._moved = moved
        # The topic is optional: a worker that has never had a condition does not publish it.
        self._has_condition = False
        # Guards `_protocol` and `_jobs`, since an executor may run the jobs in several threads.
        self._lock = threading.RLock()
        self._protocol = OrderProtocol()
        # The jobs that carry out effects. Each starts its successor before it ends.
        self._jobs: list[Job[None]] = []
        self._handlers: dict[int, _RunningHandler] = {}

    async def run(self) -> None:
        """Serve tasks until cancelled; then stop and hand back the running tasks."""
        serving = race(
            self._loop,
            self._query_stop_time(),
            self._publish_state(),
            self._receive_orders(),
            self._receive_steps(),
        )
        await finally_await(serving, self._hand_back_all)

    async def _hand_back_all(self) -> None:
        # Go off duty first, or the robot would be assigned the same tasks again.
        await finally_await(self._go_off_duty(), self._stop_all)
        await self._loop.sleep(FLUSH_S)

    async def _go_off_duty(self) -> None:
        if self._has_condition:
            await self._calls._tell_condition(WorkerCondition(reason=WORKER_ENDED))
        await self._calls._tell(WorkerState(on_duty=False))

    async def _stop_all(self) -> None:
        self._feed(self._protocol.stop_all, WORKER_ENDED)
        while jobs := self._open_jobs():
            await wait_for_all(self._loop, *jobs)

    # -- the robot's state -------------------------------------------------------------------------

    async def _query_stop_time(self) -> None:
        while True:
            with suppress(SwarmClientError):
                if stop_s := await self._calls._stop_time():
                    self._protocol.stop_ns = round(stop_s * SECOND)
            await self._loop.sleep(STOP_TIME_PERIOD_S)

    async def _publish_state(self) -> None:
        while True:
            state, condition = self._state()
            if condition != WorkerCondition():
                self._has_condition = True
            if self._has_condition:
                await self._calls._tell_condition(condition)
            await self._calls._tell(state)
            await self._resend_reports()
            await self._loop.sleep(STATE_PERIOD_S)

    async def _resend_reports(self) -> None:
        with self._lock:
            reports = self._protocol.unaccepted_reports()
        for report in reports:
            try:
                accepted = await self._send(report)
            except SwarmClientError:
                return
            if not accepted:
                return
            with self._lock:
                self._protocol.resent_report_accepted(report.award)

    # -- orders ------------------------------------------------------------------------------------

    async def _receive_orders(self) -> None:
        async for order in self._calls._orders():
            if order.order != TaskOrder.GO or order.reason != SEE_STEP:
                self._on_order(order)

    async def _receive_steps(self) -> None:
        async for step in self._calls._steps():
            self._on_order(step.order, step)

    def _on_order(self, order: TaskOrder, step: TaskStep | None = None) -> None:
        # Orders arrive on two topics. The lock also keeps their effects in order.
        with self._lock:
            if order.order != TaskOrder.GO:
                self._feed(self._protocol.stop, order.task.task, order.award, order.reason)
            elif _has_valid_numbers(order, step):
                self._on_go(assigned_task(order, step), round(order.valid * SECOND))
            else:
                logging.getLogger(__name__).warning('ignoring a task order with an invalid number')

    def _on_go(self, task: AssignedTask, valid_ns: int) -> None:
        is_renewal = self._protocol.holds(task.award)
        self._feed(self._protocol.go, time.monotonic_ns(), task, valid_ns)
        if not is_renewal and self._protocol.holds(task.award):
            self._loop.spawn(self._watch_expiry(task.award))

    async def _watch_expiry(self, award: int) -> None:
        await self._loop.sleep(0.0)
        while True:
            # A renewal must not arrive between the check and the stop, or the watch would be lost.
            with self._lock:
                now_ns = time.monotonic_ns()
                left_ns = self._protocol.time_left_ns(now_ns, award)
                if left_ns is None:
                    return
                if left_ns == 0:
                    self._feed(self._protocol.expire, now_ns)
                    return
            await self._loop.sleep(min(left_ns / SECOND, EXPIRY_PERIOD_S))

    # -- effects -----------------------------------------------------------------------------------

    def _feed(
        self, method: Callable[P, list[OrderEffect]], /, *args: P.args, **kwargs: P.kwargs
    ) -> None:
        """Call a method of the protocol, and carry out its effects."""
        with self._lock:
            effects = method(*args, **kwargs)
        for effect in effects:
            match effect:
                case ReadTaskData():
                    self._spawn(self._read_data(effect))
                case StartHandler():
                    self._start_handler(effect.task)
                case MoveTask():
                    if self._moved is not None:
                        self._moved(effect.task)
                case CancelHandler():
                    self._cancel_handler(effect.award)
                case SendReport():
                    self._spawn(self._deliver(effect))

    def _spawn(self, coroutine: Coroutine[Any, Any, None]) -> None:
        with self._lock:
            self._jobs = [*self._open_jobs(), self._loop.spawn(coroutine)]

    def _open_jobs(self) -> list[Job[None]]:
        with self._lock:
            return [job for job in self._jobs if not job.done()]

    async def _read_data(self, read: ReadTaskData) -> None:
        data = b''
        while not self._protocol.is_stopped(read.award):
            try:
                # A local read suffices: the robot has applied the award, and thus the task's data.
                found = await self._calls.data(read.task, linearizable=False)
            except SwarmClientError as error:
                reason = f'its data could not be read: {error}'
                self._feed(self._protocol.stop, read.task, read.award, reason)
                break
            if found.status is Status.DECIDED:
                data = found.value or b''
                break
            await self._loop.sleep(RETRY_S)
        self._feed(self._protocol.data_read, read.award, data)

    def _start_handler(self, task: AssignedTask) -> None:
        running = _RunningHandler(self._loop.spawn(self._handler(task)))
        self._handlers[task.award] = running
        if self._protocol.is_stopped(task.award):
            # Another executor thread has just requested a stop, before the handler existed.
            running.job.cancel()
        self._spawn(self._await_handler(task, running))

    def _cancel_handler(self, award: int) -> None:
        if (running := self._handlers.get(award)) is not None:
            running.ended_before_stop = running.job.done()
            running.job.cancel()

    async def _await_handler(self, task: AssignedTask, running: _RunningHandler) -> None:
        job = running.job
        await wait_for_all(self._loop, job)
        result = HandlerResult()
        if job.cancelled():
            result = HandlerResult(cancelled=True)
        elif (error := job.exception()) is not None:
            logging.getLogger(__name__).error("task '%s' failed", task.task, exc_info=error)
            result = HandlerResult(error=f'{type(error).__name__}: {error}')
        elif isinstance(returned := await job, TaskEnd):
            result = HandlerResult(end=returned)
        # A stop must not arrive between reading the flag and passing it on.
        with self._lock:
            del self._handlers[task.award]
            result = replace(result, before_stop=running.ended_before_stop)
            self._feed(self._protocol.handler_ended, task.award, result)

    async def _deliver(self, send: SendReport) -> None:
        report = send.report
        try:
            if send.is_retry:
                await self._loop.sleep(RETRY_S)
            accepted = await self._send(report)
        except SwarmClientError as error:
            logging.getLogger(__name__).warning(
                "the result of task '%s' could not be reported: %s", report.task, error
            )
            self._feed(self._protocol.report_failed, report.award)
        except Exception:
            # A handler may return an invalid `TaskEnd`; later tasks must not wait for its report.
            self._feed(self._protocol.report_failed, report.award)
            raise
        else:
            now_ns = time.monotonic_ns()
            self._feed(self._protocol.report_answered, now_ns, report.award, accepted=accepted)

    async def _send(self, report: AwardReport) -> bool:
        """Send a report, and return whether the robot has accepted it."""
        kind = int(report.kind)
        answer = await self._calls._report(report.task, report.award, kind, report.reason)
        return answer.taken


def _has_valid_numbers(order: TaskOrder, step: TaskStep | None) -> bool:
    task = order.task
    place = task.x, task.y, task.z, step.place.heading if step else 0.0
    times = task.work, task.opens_in, task.closes_in, task.deadline_in, order.valid
    # The comparison is also false for NaN.
    return all(abs(each) <= ORDER_NUMBER_MAX for each in (*place, *times))


def assigned_task(order: TaskOrder, step: TaskStep | None = None) -> AssignedTask:
    """Return the task of a GO; `step` is the message that has carried the order, if any."""
    task = order.task
    assigned = AssignedTask(
        task=task.task,
        award=order.award,
        x=task.x,
        y=task.y,
        z=task.z,
        work=task.work,
        worth=task.worth,
        payload=task.payload,
        capabilities=tuple(task.capabilities),
        robots=task.robots,
        opens_in=task.opens_in,
        closes_in=task.closes_in,
        deadline_in=task.deadline_in,
        group=task.group,
        order=task.order,
    )
    if step is None:
        return assigned
    heading = step.place.heading if step.place.has_heading else None
    return replace(assigned, step=step.step, location=step.place.location, heading=heading)
