"""Waiting for the end of a task."""

from __future__ import annotations

from typing import Any

from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.loops import Deadline, Loop
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Answer
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.features.fleet.tasks.client.state import TaskList, TaskState
from swarm_consensus.features.fleet.tasks.protocol.operations import REASONS, TaskResultStatus
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus
from swarm_consensus.features.keyvalue.client.values import KeyRange

# Time between two reads of the task.
POLL_S = 0.25


@value
class TaskRun(Answer):
    """
    The result of waiting for a task.

    :param status: DECIDED if the task has ended, in any way; REFUSED if there is no such task.
        After the timeout, NO_QUORUM if the robot has no majority, and otherwise UNKNOWN.
    :param task: the last known state; None if there is none.
    """

    _asked = 'the tasks'

    status: Status
    reason: str
    task: TaskState | None = None

    def __bool__(self) -> bool:
        return self.done

    @property
    def done(self) -> bool:
        """Whether the task has ended DONE."""
        return self.task is not None and self.task.status is TaskStatus.DONE


async def wait_for_task(calls: Any, loop: Loop, task: str, timeout: float) -> TaskRun:
    """Poll a task until it has ended; see `Tasks.wait`."""
    deadline = Deadline(timeout)
    page = await calls.list(task)
    if page.status is Status.REFUSED:
        return TaskRun(page.status, page.reason)
    watch = _TaskWatch(task, timeout)
    run = watch.note(page)
    while run is None:
        last = not deadline.remaining_s
        try:
            # An end is final on any robot. Everything else may be stale without a quorum read.
            read = await calls.data(task) if last or not (page and page.tasks) else None
            page = await calls.list(task)
        except RobotNotFoundError as error:
            if last:
                run = watch.unknown(str(error))
        else:
            run = watch.note(page)
            if run is None:
                run = watch.without_end(read, page, last=last)
        if run is None:
            await loop.sleep(min(POLL_S, deadline.remaining_s))
    return run


class _TaskWatch:
    """Derives the result of a wait from the reads of a task."""

    def __init__(self, task: str, timeout_s: float) -> None:
        self._task = task
        self._timeout_s = timeout_s
        # The last known state; None until a read has found the task.
        self._state: TaskState | None = None

    def note(self, page: TaskList) -> TaskRun | None:
        """Record the task's state from a read; return the result if the task has ended."""
        if page and page.tasks:
            self._state = page.tasks[0]
            if self._state.status.ended:
                return TaskRun(Status.DECIDED, self._state.reason, self._state)
        return None

    def without_end(self, read: KeyRange | None, page: TaskList, *, last: bool) -> TaskRun | None:
        """
        Return the result for a task whose end was not seen, or None to keep waiting.

        :param read: the quorum read that preceded `page`, if there was one.
        :param last: whether the timeout has passed.
        """
        for answer in (read, page):
            if answer is not None and answer.status is not Status.DECIDED:
                return self._after_failure(answer.status, answer.reason, last=last)
        if read is None or page.index < read.applied_index:
            return self.unknown('the robot is catching up') if last else None
        # The page is at least as new as the quorum read, so it is not stale.
        if self._state is None:
            return TaskRun(Status.REFUSED, REASONS[TaskResultStatus.NOT_FOUND])
        if not page.tasks:
            reason = f"task '{self._task}' has ended, but its record is gone"
            return TaskRun(Status.UNKNOWN, reason, self._state)
        if not last:
            return None
        status = self._state.status.name
        reason = f"task '{self._task}' is still {status} after {self._timeout_s:g} s; it goes on"
        return TaskRun(Status.UNKNOWN, reason, self._state)

    def unknown(self, why: str, status: Status = Status.UNKNOWN) -> TaskRun:
        """Return the result for a task whose current state could not be read."""
        reason = f"it is unknown whether task '{self._task}' has ended: {why}"
        return TaskRun(status, reason, self._state)

    def _after_failure(self, status: Status, why: str, *, last: bool) -> TaskRun | None:
        # A robot that refuses the read and lacks the task, such as a guest, will never list it.
        hopeless = status is Status.REFUSED and self._state is None
        if not (last or hopeless):
            return None
        return self.unknown(why, Status.NO_QUORUM if status is Status.NO_QUORUM else Status.UNKNOWN)
