"""
Task worker: runs a user's coroutine for each task that the swarm assigns to the robot.

It reports the robot's position, starts on GO, stops on STOP or when GO is no longer renewed, and
reports each task's outcome (docs/tasks.md).
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Coroutine
from contextlib import suppress
from dataclasses import replace
import logging
import threading
from typing import Any, Protocol

from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.errors import SwarmClientError
from swarm_consensus.core.client.loops import Deadline, Job, Loop, ended, finally_await, race
from swarm_consensus.core.client.watches import WatchIterator
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.features.keyvalue.client.values import KeyRange
from swarm_consensus.features.tasks.node.convert import SEE_STEP
from swarm_consensus.features.tasks.protocol.itinerary import APPROACH, PICKUP, REPEATED_PICKUP
from swarm_consensus.features.tasks.protocol.operations import REASON_CHARACTERS_MAX, ReportKind
from swarm_consensus.msg import TaskOrder, TaskStep, WorkerCondition, WorkerState
from swarm_consensus.srv import ReportTask

# Interval for reporting the robot's position.
TELL_PERIOD_S = 1.0
# Default time to stop before another robot may take the task, used until the robot reports its own;
# reduced if a GO is valid only briefly.
STOP_S = 1.0
STOP_SHARE = 1 / 4
# Query the stop time periodically, since a restart may change it.
LEARN_PERIOD_S = 60.0
# Delay before retrying a request that the robot did not answer or accept.
REPORT_PERIOD_S = 0.5
# Time allowed for the last message to be sent before the client may be closed.
LAST_WORD_S = 0.1
# Number of ended awards to remember: orders may arrive late, and a rebooted robot asks again.
ENDED_MAX = 100
WORKER_ENDED = 'the worker of the robot has ended'


@value
class AssignedTask:
    """
    A task assigned to this robot; the fields match msg/Task.msg.

    Its times are relative to the start order.

    :param award: number of the award that assigned the task to this robot.
    :param data: the data passed to `tasks.add`.
    :param step: `approach`, `pickup` or `dropoff` for a transport; x, y and z are this step's.
    :param location: name of the place; may be empty.
    :param heading: direction to face there, in rad; None for any.
    """

    task: str
    award: int
    x: float
    y: float
    z: float
    work: float
    worth: float
    payload: float
    capabilities: tuple[str, ...]
    robots: int
    opens_in: float
    closes_in: float
    deadline_in: float
    group: str
    order: int
    data: bytes = b''
    step: str = ''
    location: str = ''
    heading: float | None = None


@value
class TaskEnd:
    """
    Outcome of a task, which a `tasks.serve` handler may return.

    :param kind: `DONE`, even if a stop order arrived too late; `FAILED`; or `STOPPED`, which lets
        another robot take the task and does not count as a failure. After these two, the outcome
        of a pickup is unknown; `FAILED_UNTOUCHED` and `STOPPED_UNTOUCHED` say that the load is
        still in its place.
    :param reason: recorded with the task.
    """

    kind: ReportKind
    reason: str = ''


Handler = Callable[[AssignedTask], Coroutine[Any, Any, object]]


@value
class ReportAnswer:
    """Whether the robot accepted a task report, and the reason if not."""

    taken: bool
    reason: str


class WorkerCalls(Protocol):
    """The client methods that the worker needs."""

    def _orders(self) -> WatchIterator[TaskOrder]:
        """Iterate over the robot's task orders."""

    def _steps(self) -> WatchIterator[TaskStep]:
        """Iterate over the robot's orders for tasks with an itinerary."""

    def _tell(self, state: WorkerState) -> Awaitable[None]:
        """Publish the robot's availability and position."""

    def _tell_condition(self, condition: WorkerCondition) -> Awaitable[None]:
        """Publish the robot's battery level and its reason for a pause."""

    def _stop_time(self) -> Awaitable[float | None]:
        """Query how many seconds the robot may take to stop."""

    def _report(self, task: str, award: int, kind: int, reason: str) -> Awaitable[ReportAnswer]:
        """Report the outcome of a task."""

    def data(self, task: str, *, linearizable: bool = True) -> Awaitable[KeyRange]:
        """Read the data of a task."""


class _Work:
    """
    A task in progress.

    :ivar assigned: current state of the task.
    :ivar until: deadline at which the robot must start stopping unless GO is renewed.
    :ivar stop_reason: reason for the stop request; '' if there was none.
    :ivar handling: job that runs the user's handler; None until it starts.
    :ivar in_time: whether the handler finished before the stop request, so the task is done.
    :ivar job: job that supervises the handler and reports the outcome.
    """

    def __init__(self, order: TaskOrder) -> None:
        self.task = order.task.task
        self.assigned = _assigned(order)
        self.award = order.award
        self.until = Deadline(0.0)
        self.stop_reason = ''
        self.handling: Job[object] | None = None
        self.in_time = False
        self.job: Job[None] | None = None

    def stop(self, reason: str) -> None:
        """Cancel the user's handler; only the first call has an effect."""
        if not self.stop_reason:
            self.stop_reason = reason
            if self.handling is not None:
                self.in_time = self.handling.done()
                self.handling.cancel()


class TaskWorker:
    """
    Implements the task protocol for one robot.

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
        self._stop_s: float | None = None
        # The topic is optional: a worker that has never had a condition does not publish it.
        self._has_condition = False
        # Orders arrive on two topics, and so possibly in two executor threads.
        self._obeying = threading.RLock()
        # The transport whose approach has just ended here.
        self._approached = ''
        self._works: dict[int, _Work] = {}
        # Report (task, kind, reason) of each ended award.
        self._ended: dict[int, tuple[str, int, str]] = {}
        # Reports that the robot has not accepted or has requested again.
        self._untaken: dict[int, tuple[str, int, str]] = {}

    async def run(self) -> None:
        """Serve tasks until cancelled; then stop and hand back the running tasks."""
        await finally_await(
            race(self._loop, self._learn(), self._tell(), self._listen(), self._listen_to_steps()),
            self._hand_back_all,
        )

    async def _hand_back_all(self) -> None:
        # Go off duty first, or the robot would be assigned the same tasks again.
        await finally_await(self._go_off_duty(), self._stop_all)
        await self._loop.sleep(LAST_WORD_S)

    async def _go_off_duty(self) -> None:
        if self._has_condition:
            await self._calls._tell_condition(WorkerCondition(reason=WORKER_ENDED))
        await self._calls._tell(WorkerState(on_duty=False))

    async def _stop_all(self) -> None:
        works = tuple(self._works.values())
        for work in works:
            work.stop(WORKER_ENDED)
        await ended(self._loop, *[work.job for work in works if work.job is not None])

    async def _learn(self) -> None:
        while True:
            with suppress(SwarmClientError):
                self._stop_s = await self._calls._stop_time() or self._stop_s
            await self._loop.sleep(LEARN_PERIOD_S)

    async def _tell(self) -> None:
        while True:
            state, condition = self._state()
            self._has_condition |= condition != WorkerCondition()
            if self._has_condition:
                await self._calls._tell_condition(condition)
            await self._calls._tell(state)
            await self._report_again()
            await self._loop.sleep(TELL_PERIOD_S)

    async def _report_again(self) -> None:
        """Resend unaccepted reports; otherwise the robot would wait for them forever."""
        for award, (task, kind, reason) in tuple(self._untaken.items()):
            try:
                answer = await self._calls._report(task, award, kind, reason)
            except SwarmClientError:
                return
            if not answer.taken:
                return
            del self._untaken[award]

    async def _listen(self) -> None:
        async for order in self._calls._orders():
            if order.order != TaskOrder.GO or order.reason != SEE_STEP:
                self._obey(order)

    async def _listen_to_steps(self) -> None:
        async for step in self._calls._steps():
            self._obey(step.order, step)

    def _obey(self, order: TaskOrder, step: TaskStep | None = None) -> None:
        if order.order == TaskOrder.GO and not _has_valid_numbers(order, step):
            logging.getLogger(__name__).warning('ignoring a task order with an invalid number')
            return
        with self._obeying:
            work = self._works.get(order.award)
            if work is None and order.award in self._ended:
                if order.order == TaskOrder.STOP:
                    # consensus_node may have crashed and lost the report.
                    self._untaken[order.award] = self._ended[order.award]
            elif order.order == TaskOrder.GO:
                if work is None:
                    work = self._begin(order, step)
                self._follow(work, order)
                stop_s = self._stop_s or min(STOP_S, STOP_SHARE * order.valid)
                work.until.put_off(order.valid - stop_s)
            elif work is not None:
                work.stop(order.reason or 'told to stop')
            else:
                # An earlier worker process started this task.
                self._begin(order, None, stopped=True)

    def _follow(self, work: _Work, order: TaskOrder) -> None:
        """Update the position of a task from an order."""
        before, task = work.assigned, order.task
        if (before.x, before.y, before.z) != (task.x, task.y, task.z):
            work.assigned = replace(before, x=task.x, y=task.y, z=task.z)
            if self._moved is not None and work.handling is not None:
                self._moved(work.assigned)

    def _begin(self, order: TaskOrder, step: TaskStep | None, stopped: bool = False) -> _Work:
        before = [work.job for work in self._works.values() if work.job is not None]
        work = self._works[order.award] = _Work(order)
        if step is not None:
            place, heading = step.place, step.place.heading if step.place.has_heading else None
            work.assigned = replace(
                work.assigned, step=step.step, location=place.location, heading=heading
            )
        repeated = work.assigned.step == PICKUP and work.task != self._approached
        if stopped or repeated:
            reason = REPEATED_PICKUP if repeated else order.reason
            work.job = self._loop.spawn(self._end(work, ReportTask.Request.STOPPED, reason))
        else:
            work.job = self._loop.spawn(self._carry_out(work, before))
            self._loop.spawn(self._watch(work, work.job))
        return work

    async def _watch(self, work: _Work, job: Job[None]) -> None:
        """Stop the task when GO is no longer renewed, since another robot may soon take it."""
        await self._loop.sleep(0.0)
        while not job.done():
            if not work.until.left:
                work.stop('the robot no longer renews the task')
                return
            await self._loop.sleep(min(work.until.left, STOP_S))

    async def _carry_out(self, work: _Work, before: list[Job[None]]) -> None:
        kind, reason = ReportTask.Request.DONE, ''
        # A stopped task may still be cleaning up.
        await ended(self._loop, *before)
        data = await self._data(work)
        if not work.stop_reason:
            work.assigned = replace(work.assigned, data=data)
            work.handling = handling = self._loop.spawn(self._handler(work.assigned))
            if work.stop_reason:
                # Another executor thread has just requested a stop, before the handler existed.
                handling.cancel()
            await ended(self._loop, handling)
            if handling.cancelled():
                work.stop_reason = work.stop_reason or 'it was cancelled at the robot'
            elif (error := handling.exception()) is not None:
                logging.getLogger(__name__).error("task '%s' failed", work.task, exc_info=error)
                kind, reason = ReportTask.Request.FAILED, f'{type(error).__name__}: {error}'
            elif isinstance(said := await handling, TaskEnd):
                reason = said.reason or work.stop_reason
                await self._end(work, int(said.kind), reason)
                return
        if work.stop_reason and not work.in_time:
            # Anything the handler did after cancellation counts as cleanup.
            kind, reason = ReportTask.Request.STOPPED, work.stop_reason
            if work.assigned.step == PICKUP and work.handling is None:
                kind = TaskStep.STOPPED_UNTOUCHED
        await self._end(work, kind, reason)

    async def _data(self, work: _Work) -> bytes:
        """Wait for the data of a task and return it; return b'' if the task is stopped."""
        while not work.stop_reason:
            try:
                # A local read suffices: the robot has applied the award, and thus the task's data.
                found = await self._calls.data(work.task, linearizable=False)
            except SwarmClientError as error:
                work.stop(f'its data could not be read: {error}')
                break
            if found.status is Status.DECIDED:
                return found.value or b''
            await self._loop.sleep(REPORT_PERIOD_S)
        return b''

    async def _end(self, work: _Work, kind: int, reason: str) -> None:
        """Retry the report until it is accepted or the robot has probably lost the task."""
        reason = reason[:REASON_CHARACTERS_MAX]
        report = work.task, kind, reason
        if work.assigned.step == APPROACH and kind == ReportTask.Request.DONE:
            self._approached = work.task
        try:
            while True:
                answer = await self._calls._report(work.task, work.award, kind, reason)
                if answer.taken:
                    break
                if not work.until.left:
                    self._untaken[work.award] = report
                    break
                await self._loop.sleep(REPORT_PERIOD_S)
        except SwarmClientError as error:
            logging.getLogger(__name__).warning(
                "the result of task '%s' could not be reported: %s", work.task, error
            )
        finally:
            del self._works[work.award]
            self._ended[work.award] = report
            if len(self._ended) > ENDED_MAX:
                del self._ended[next(iter(self._ended))]


def _has_valid_numbers(order: TaskOrder, step: TaskStep | None) -> bool:
    task = order.task
    place = task.x, task.y, task.z, step.place.heading if step else 0.0
    times = task.work, task.opens_in, task.closes_in, task.deadline_in, order.valid
    # Far above all that a robot sends; false for NaN.
    return all(abs(each) <= 1e15 for each in (*place, *times))


def _assigned(order: TaskOrder) -> AssignedTask:
    task = order.task
    return AssignedTask(
        task.task,
        order.award,
        task.x,
        task.y,
        task.z,
        task.work,
        task.worth,
        task.payload,
        tuple(task.capabilities),
        task.robots,
        task.opens_in,
        task.closes_in,
        task.deadline_in,
        task.group,
        task.order,
    )
