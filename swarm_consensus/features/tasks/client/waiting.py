"""Waiting for the end of a task."""

from __future__ import annotations

from typing import Any

from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.answers import Answer
from swarm_consensus.core.client.errors import RobotNotFoundError
from swarm_consensus.core.client.loops import Deadline, Loop
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.features.tasks.client.state import TaskState
from swarm_consensus.features.tasks.protocol.operations import REASONS, TaskResultStatus
from swarm_consensus.features.tasks.protocol.record import TaskStatus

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

    @property
    def done(self) -> bool:
        """Whether the task has ended DONE."""
        return self.task is not None and self.task.status is TaskStatus.DONE


async def wait_for_task(calls: Any, loop: Loop, task: str, timeout: float) -> TaskRun:
    """Poll a task until it has ended; see `Tasks.wait`."""
    deadline, page = Deadline(timeout), await calls.list(task)
    if page.status is Status.REFUSED:
        return TaskRun(page.status, page.reason)
    state = page.tasks[0] if page.tasks else None
    while state is None or not state.status.ended:
        last, read = not deadline.left, None
        try:
            # An end is final on any robot. Everything else may be stale without a quorum read.
            read = await calls.data(task) if last or not page.tasks else None
            page = await calls.list(task)
        except RobotNotFoundError as error:
            status, why = Status.UNKNOWN, str(error)
        else:
            state = page.tasks[0] if page.tasks else state
            if state is not None and state.status.ended:
                break
            failed = next((x for x in (read, page) if x and x.status is not Status.DECIDED), None)
            cause = failed.status if failed else None
            status = Status.NO_QUORUM if cause is Status.NO_QUORUM else Status.UNKNOWN
            # Such as on a guest, which will never list the task.
            last = last or (state is None and cause is Status.REFUSED)
            why = failed.reason if failed else 'the robot is catching up'
            if read is not None and not failed and page.index >= read.applied_index:
                if state is None:
                    return TaskRun(Status.REFUSED, REASONS[TaskResultStatus.NOT_FOUND])
                if not page.tasks:
                    return TaskRun(
                        status, f"task '{task}' has ended, but its record is gone", state
                    )
                if last:
                    why = f"task '{task}' is still {state.status.name} after {timeout:g} s"
                    return TaskRun(status, f'{why}; it goes on', state)
        if last:
            return TaskRun(status, f"it is unknown whether task '{task}' has ended: {why}", state)
        await loop.sleep(min(POLL_S, deadline.left))
    return TaskRun(Status.DECIDED, state.reason, state)
