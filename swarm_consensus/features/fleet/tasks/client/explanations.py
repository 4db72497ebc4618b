"""The answer of `tasks.explain`, and its use beside a list of tasks."""

from __future__ import annotations

from collections.abc import Awaitable, Iterable

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Answer, content
from swarm_consensus.core.loop.values.client_errors import SwarmClientError
from swarm_consensus.features.fleet.tasks.protocol.explanations import (
    TaskCause,
    TaskExplanation,
    WorkerSummary,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import Itinerary
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus

_IMPOSSIBLE = (
    TaskCause.UNREACHABLE,
    TaskCause.NO_WORKER,
    TaskCause.NO_CAPABILITY,
    TaskCause.PAYLOAD,
    TaskCause.TEAM_TOO_SMALL,
)


@content('tasks', 'workers', 'itineraries')
@value
class WorkExplanation(Answer):
    """
    A page of explanations from one robot's local state.

    :param status: DECIDED if the robot has answered.
    :param index: log index of this state.
    :param tasks: the tasks that have not ended, sorted by name.
    :param workers: all known workers, sorted by robot.
    :param more: whether more tasks follow; pass the last name as `after` to read them.
    :param itineraries: the places, loads and priorities of the tasks that have any of them.
    """

    _asked = 'the tasks'

    status: Status
    reason: str
    index: int = 0
    tasks: tuple[TaskExplanation, ...] = ()
    workers: tuple[WorkerSummary, ...] = ()
    more: bool = False
    itineraries: tuple[Itinerary, ...] = ()


async def if_available(asked: Awaitable[WorkExplanation]) -> WorkExplanation:
    """Await explanations that only add to another answer; an error becomes the status UNKNOWN."""
    try:
        return await asked
    except (SwarmClientError, ValueError) as error:
        return WorkExplanation(Status.UNKNOWN, str(error))


def obstacle(found: WorkExplanation) -> str:
    """Return why no known robot is equipped for an explained task, or ''."""
    tasks = found.tasks if found else ()
    return next((each.text for each in tasks if each.code in _IMPOSSIBLE), '')


@value
class TaskTexts:
    """Explanations by task. They are read apart from the tasks, which may have changed since."""

    by_task: dict[str, TaskExplanation]

    @classmethod
    def of(cls, found: Iterable[TaskExplanation]) -> TaskTexts:
        """Index explanations by their task."""
        return cls({each.task: each for each in found})

    def why(self, task: str, status: TaskStatus, robots: Iterable[str]) -> str:
        """Return the text for a task in this state; '' if there is none, or it is out of date."""
        found = self.by_task.get(task)
        if found is None:
            return ''
        if {status, found.status} <= {TaskStatus.AWARDED, TaskStatus.STARTED}:
            return found.text if set(robots) <= set(found.robots) else ''
        return found.text if status is found.status else ''
