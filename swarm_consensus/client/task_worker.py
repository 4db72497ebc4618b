"""
The worker of a robot: carries out the tasks that the swarm gives to it, by a coroutine of the user.

It says where the robot is, begins on GO, stops on STOP and where no GO comes any more, and reports
how each task ended (docs/tasks.md).
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Coroutine
from contextlib import suppress
from dataclasses import replace
import logging
from typing import Any, Protocol

from swarm_consensus.client.errors import SwarmClientError
from swarm_consensus.client.keyvalue_values import KeyRange
from swarm_consensus.client.loops import Deadline, Job, Loop, ended, finally_await, race
from swarm_consensus.client.watches import Stream
from swarm_consensus.decision.types import Status
from swarm_consensus.msg import TaskOrder, WorkerState
from swarm_consensus.protocols.tasks import REASON_CHARACTERS_MAX, ReportKind
from swarm_consensus.protocols.values import value
from swarm_consensus.srv import ReportTask

# How often the robot says where it is.
TELL_PERIOD_S = 1.0
# Time to stop before another robot may have the task, until the robot has said how long it takes;
# less where a GO holds only shortly.
STOP_S = 1.0
STOP_SHARE = 1 / 4
# The robot may be restarted with another time.
LEARN_PERIOD_S = 60.0
# Pause before the robot is asked or told again what it did not answer or take.
REPORT_PERIOD_S = 0.5
# After the last word, which has to leave before the client may be closed.
LAST_WORD_S = 0.1
# Awards whose end is remembered: orders may come late, and a robot that has just booted asks again.
ENDED_MAX = 100


@value
class AssignedTask:
    """
    A task that this robot has to carry out; the fields are those of msg/Task.msg.

    Its times count from when the robot was told to begin.

    :param award: number of the award by which the robot has it.
    :param data: as given to `tasks.add`.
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


@value
class TaskEnd:
    """
    How a task has ended; a handler of `tasks.serve` may return it.

    :param kind: `DONE`, also if the handler was told to stop too late; `FAILED`; or `STOPPED`:
        another robot may do the task, and it does not count as a failure.
    :param reason: recorded with the task.
    """

    kind: ReportKind
    reason: str = ''


Handler = Callable[[AssignedTask], Coroutine[Any, Any, object]]


@value
class ReportAnswer:
    """Whether a robot has taken a report of how a task ended, and why not."""

    taken: bool
    reason: str


class WorkerCalls(Protocol):
    """What the worker needs of a client."""

    def _orders(self) -> Stream[TaskOrder]:
        """Iterate over what the robot is told to do."""

    def _tell(self, state: WorkerState) -> Awaitable[None]:
        """Say whether the robot takes tasks, and where it is."""

    def _stop_time(self) -> Awaitable[float | None]:
        """Ask how many seconds the robot may take to stop."""

    def _report(self, task: str, award: int, kind: int, reason: str) -> Awaitable[ReportAnswer]:
        """Say how a task ended."""

    def data(self, task: str, *, linearizable: bool = True) -> Awaitable[KeyRange]:
        """Read the data of a task."""


class _Work:
    """
    A task under way.

    :ivar assigned: the task as it is now.
    :ivar until: when the robot has to begin to stop, if it hears nothing more.
    :ivar stop_reason: why it was told to stop; '': it was not.
    :ivar handling: the coroutine of the user; None: it has not begun.
    :ivar in_time: that had ended when the robot was told to stop, so the task is done.
    :ivar job: sees to that, and reports.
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
        """Have the coroutine of the user cancelled, once."""
        if not self.stop_reason:
            self.stop_reason = reason
            if self.handling is not None:
                self.in_time = self.handling.done()
                self.handling.cancel()


class TaskWorker:
    """
    Speaks the protocol of tasks for one robot.

    :param handler: carries out a task.
    :param state: returns what to say of the robot now.
    :param moved: gets a task that is under way whenever it is at another place.
    """

    def __init__(
        self,
        calls: WorkerCalls,
        loop: Loop,
        handler: Handler,
        state: Callable[[], WorkerState],
        moved: Callable[[AssignedTask], object] | None = None,
    ) -> None:
        self._calls = calls
        self._loop = loop
        self._handler = handler
        self._state = state
        self._moved = moved
        self._stop_s: float | None = None
        self._works: dict[int, _Work] = {}
        # By award: task, kind and reason of its report.
        self._ended: dict[int, tuple[str, int, str]] = {}
        # Those that the robot has not taken, or asks for.
        self._untaken: dict[int, tuple[str, int, str]] = {}

    async def run(self) -> None:
        """Take tasks until this is cancelled; then stop, and hand back what is under way."""
        await finally_await(
            race(self._loop, self._learn(), self._tell(), self._listen()), self._hand_back_all
        )

    async def _hand_back_all(self) -> None:
        # First, as the robot would else be given the same tasks again.
        await finally_await(self._go_off_duty(), self._stop_all)
        await self._loop.sleep(LAST_WORD_S)

    async def _go_off_duty(self) -> None:
        await self._calls._tell(WorkerState(on_duty=False))

    async def _stop_all(self) -> None:
        works = tuple(self._works.values())
        for work in works:
            work.stop('the worker of the robot has ended')
        await ended(self._loop, *[work.job for work in works if work.job is not None])

    async def _learn(self) -> None:
        while True:
            with suppress(SwarmClientError):
                self._stop_s = await self._calls._stop_time() or self._stop_s
            await self._loop.sleep(LEARN_PERIOD_S)

    async def _tell(self) -> None:
        while True:
            await self._calls._tell(self._state())
            await self._report_again()
            await self._loop.sleep(TELL_PERIOD_S)

    async def _report_again(self) -> None:
        """Repeat what the robot has not taken: it would wait for the end of the task for ever."""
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
            work = self._works.get(order.award)
            if work is None and order.award in self._ended:
                if order.order == TaskOrder.STOP:
                    # Its consensus_node may have died with the report.
                    self._untaken[order.award] = self._ended[order.award]
                continue
            if order.order == TaskOrder.GO:
                if work is None:
                    work = self._begin(order)
                self._follow(work, order)
                stop_s = self._stop_s or min(STOP_S, STOP_SHARE * order.valid)
                work.until.put_off(order.valid - stop_s)
            elif work is not None:
                work.stop(order.reason or 'told to stop')
            else:
                # A program before this one had begun it.
                self._begin(order, stopped=True)

    def _follow(self, work: _Work, order: TaskOrder) -> None:
        """Take in where a task is now."""
        before, task = work.assigned, order.task
        if (before.x, before.y, before.z) != (task.x, task.y, task.z):
            work.assigned = replace(before, x=task.x, y=task.y, z=task.z)
            if self._moved is not None and work.handling is not None:
                self._moved(work.assigned)

    def _begin(self, order: TaskOrder, stopped: bool = False) -> _Work:
        before = [work.job for work in self._works.values() if work.job is not None]
        work = self._works[order.award] = _Work(order)
        if stopped:
            work.job = self._loop.spawn(self._end(work, ReportTask.Request.STOPPED, order.reason))
        else:
            work.job = self._loop.spawn(self._carry_out(work, before))
            self._loop.spawn(self._watch(work, work.job))
        return work

    async def _watch(self, work: _Work, job: Job[None]) -> None:
        """Stop where no GO comes any more: another robot may have the task soon."""
        await self._loop.sleep(0.0)
        while not job.done():
            if not work.until.left:
                work.stop('the robot no longer says to go on')
                return
            await self._loop.sleep(min(work.until.left, STOP_S))

    async def _carry_out(self, work: _Work, before: list[Job[None]]) -> None:
        kind, reason = ReportTask.Request.DONE, ''
        # One that was stopped may still be at its clean-up.
        await ended(self._loop, *before)
        data = await self._data(work)
        if not work.stop_reason:
            work.assigned = replace(work.assigned, data=data)
            work.handling = handling = self._loop.spawn(self._handler(work.assigned))
            if work.stop_reason:
                # Another thread of the executor has heard of it just now, and found no handler.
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
            # Whatever it did after it was cancelled was its clean-up.
            kind, reason = ReportTask.Request.STOPPED, work.stop_reason
        await self._end(work, kind, reason)

    async def _data(self, work: _Work) -> bytes:
        """Return the data of a task, as soon as the robot gives it; b'' where it is to stop."""
        while not work.stop_reason:
            try:
                # The robot has applied the award, and so the task with its data.
                found = await self._calls.data(work.task, linearizable=False)
            except SwarmClientError as error:
                work.stop(f'its data could not be read: {error}')
                break
            if found.status is Status.DECIDED:
                return found.value or b''
            await self._loop.sleep(REPORT_PERIOD_S)
        return b''

    async def _end(self, work: _Work, kind: int, reason: str) -> None:
        """Report, until it is taken or the robot has probably lost the task."""
        reason = reason[:REASON_CHARACTERS_MAX]
        report = work.task, kind, reason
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
                "how task '%s' ended could not be reported: %s", work.task, error
            )
        finally:
            del self._works[work.award]
            self._ended[work.award] = report
            if len(self._ended) > ENDED_MAX:
                del self._ended[next(iter(self._ended))]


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
