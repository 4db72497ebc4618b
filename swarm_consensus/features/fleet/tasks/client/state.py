"""Tasks as clients see them."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Answer, content
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus


@value
class TaskState:
    """The state of a task; the fields are those of msg/TaskState.msg."""

    task: str
    status: TaskStatus
    revision: int
    index: int
    award: int
    robots: tuple[str, ...]
    holders: tuple[str, ...]
    failures: int
    reason: str
    x: float = 0.0
    y: float = 0.0
    z: float = 0.0


@content('tasks')
@value
class TaskList(Answer):
    """
    A page of tasks from one robot's local state.

    :param status: DECIDED if the robot has answered.
    :param index: log index of this state.
    :param tasks: the tasks, sorted by name.
    :param more: whether more tasks follow; pass the last name as `after` to read them.
    """

    _asked = 'the tasks'

    status: Status
    reason: str
    index: int = 0
    tasks: tuple[TaskState, ...] = ()
    more: bool = False
