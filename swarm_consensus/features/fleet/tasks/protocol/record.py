"""The task book's record of one task."""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import (
    ID_CHARACTERS_MAX,
    TEAM_MAX,
    Task,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import REASON_CHARACTERS_MAX
from swarm_consensus.features.keyvalue.protocol.operations import RESERVED_PREFIX

_Id = Annotated[str, Bounds(length_max=ID_CHARACTERS_MAX)]
_Team = Bounds(length_max=TEAM_MAX)


class TaskStatus(IntEnum):
    """Status of a task; the numbers are used in snapshots and in msg/TaskState.msg."""

    OPEN = 1
    AWARDED = 2
    STARTED = 3
    STOPPING = 4  # the holders must stop; `then` is the next status
    DONE = 5
    FAILED = 6
    CANCELLED = 7
    EXPIRED = 8  # no robot could start the task in time

    @property
    def ended(self) -> bool:
        """Whether the status is final."""
        return self >= TaskStatus.DONE


@value
class TaskRecord:
    """
    A task and its current state.

    :param task: the task, with times on the task clock.
    :param revision: change counter, starting at 1.
    :param added_index: log index at which the task was added.
    :param changed_index: log index of the last change.
    :param added_ms: task clock time at which the task was added; `changed_ms` uses the same clock.
    :param award: number (log index) of the current award; 0 if the task has no holders.
    :param robots: (robot, incarnation) pairs of the latest award.
    :param holders: awarded robots that may still be working on the task.
    :param done: awarded robots that have finished their part.
    :param failures: number of failed attempts.
    :param then: next status of a STOPPING task once its last holder has stopped.
    :param reason: human-readable reason for the status.
    """

    task: Task
    revision: int
    status: TaskStatus
    added_index: int
    changed_index: int
    added_ms: int
    changed_ms: int
    attempts_max: int
    award: int = 0
    robots: Annotated[tuple[tuple[_Id, int], ...], _Team] = ()
    holders: Annotated[tuple[_Id, ...], _Team] = ()
    done: Annotated[tuple[_Id, ...], _Team] = ()
    failures: int = 0
    then: TaskStatus = TaskStatus.OPEN
    reason: Annotated[str, Bounds(length_max=REASON_CHARACTERS_MAX)] = ''

    @property
    def name(self) -> str:
        """Return the name of the task."""
        return self.task.task

    def state_fields(self) -> dict[str, object]:
        """Return the fields of msg/TaskState.msg that are not fields of the record."""
        return {
            'task': self.name,
            'index': self.changed_index,
            'robots': tuple([robot for robot, _ in self.robots]),
            'x': self.task.x_m,
            'y': self.task.y_m,
            'z': self.task.z_m,
        }


def data_key(task: str) -> str:
    """Return the key that holds the data of a task."""
    return f'{RESERVED_PREFIX}tasks/{task}'


def object_key(task: str) -> str:
    """Return the key that holds the ID of a task's target object."""
    return f'{RESERVED_PREFIX}task_objects/{task}'
