"""Task book operations and their results."""

from __future__ import annotations

from collections.abc import Sequence
from enum import IntEnum
import math
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.replicated_type import OperationOutcome
from swarm_consensus.features.fleet.tasks.protocol.allocation.errors import AllocationError
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import (
    ID_CHARACTERS_MAX,
    NUMBER_MAX,
    TEAM_MAX,
    Task,
)

# These limits are part of the state machine, so they are identical on every robot.
REASON_CHARACTERS_MAX = 512
# The reason of a task whose cancellation has given none.
DEFAULT_CANCEL_REASON = 'cancelled'
ATTEMPTS_MAX = 1_000
TTL_MS_MAX = 3_600_000
MOVES_MAX = 1_000

_Id = Annotated[str, Bounds(length_max=ID_CHARACTERS_MAX)]
_Reason = Annotated[str, Bounds(length_max=REASON_CHARACTERS_MAX)]


@value
class AddTask:
    """
    Operation that adds an open task.

    :param task: the task, with times in ms from when it is added (0 if unset); the book converts
        them to task clock times.
    :param attempts_max: number of failures after which the task is FAILED.
    """

    task: Task
    attempts_max: Annotated[int, Bounds(minimum=1, maximum=ATTEMPTS_MAX)] = 3


def new_task(
    *,
    task: str,
    x: float,
    y: float,
    z: float,
    work: float,
    worth: float,
    payload: float,
    capabilities: Sequence[str],
    robots: int,
    opens_in: float,
    closes_in: float,
    deadline_in: float,
    group: str,
    order: int,
) -> Task:
    """
    Return the task with the fields of msg/Task.msg.

    :raises AllocationError: a field is invalid; the message says what to change.
    """
    return Task(
        task=task,
        x_m=x,
        y_m=y,
        z_m=z,
        work=work,
        worth=worth,
        payload_kg=payload,
        capabilities=tuple(capabilities),
        robots=robots,
        opens_ms=milliseconds('opens_in', opens_in),
        closes_ms=milliseconds('closes_in', closes_in),
        deadline_ms=milliseconds('deadline_in', deadline_in),
        group=group,
        order=order,
    )


def milliseconds(name: str, seconds: float) -> int:
    """Convert the duration in a field; raise AllocationError if it is out of range."""
    if not (math.isfinite(seconds) and 0 <= seconds <= 1e9):
        raise AllocationError(f'{name} is {seconds:g} s, give 0..1e+09')
    # Round up so that a positive duration never becomes 0.
    return math.ceil(seconds * MS_PER_S)


@value
class AddTaskWithData:
    """Operation that adds a task with user data; see `features/fleet/tasks/protocol/data.py`."""

    add: AddTask
    data: bytes


@value
class AddTaskAtObject:
    """
    Operation that adds a task at a map object; see `features/fleet/tasks/protocol/objects.py`.

    :param object: id of the object.
    :param data: user data as in AddTaskWithData; b'' if there is none.
    """

    add: AddTask
    object: _Id
    data: bytes = b''


@value
class TaskMove:
    """
    New location of a task that is attached to an object.

    :param object: current id of the object.
    :raises AllocationError: if the location is out of range.
    """

    task: _Id
    object: _Id
    x_m: float
    y_m: float
    z_m: float

    def __post_init__(self) -> None:
        if not all(abs(each) <= NUMBER_MAX for each in (self.x_m, self.y_m, self.z_m)):
            raise AllocationError(f"task '{self.task}' cannot be that far away")


@value
class MoveTasks:
    """Operation that relocates tasks whose objects have moved."""

    moves: Annotated[tuple[TaskMove, ...], Bounds(length_max=MOVES_MAX)]


@value
class TaskLimits:
    """New limits of a live task, in committed time; the fields are those of `Task`."""

    task: str
    opens_ms: int
    closes_ms: int
    deadline_ms: int


@value
class LimitTasks:
    """Operation within an entry of dispatch that moves the limits of tasks; it is not stored."""

    limits: tuple[TaskLimits, ...]


@value
class CancelTask:
    """Operation that cancels a task; its holders stop first."""

    task: _Id
    reason: _Reason = ''


@value
class Renew:
    """
    Operation that starts or renews a robot's duty, so that it can get and keep tasks.

    :param incarnation: boot of the robot; tasks held by an earlier boot are reopened.
    :param ttl_ms: duration of the duty in committed time, starting no earlier than the request; 0
        means that the robot has stopped and releases all its tasks.
    """

    robot: _Id
    incarnation: int
    ttl_ms: Annotated[int, Bounds(maximum=TTL_MS_MAX)]


@value
class Award:
    """
    Operation that awards a task to robots.

    :param revision: expected revision of the task.
    :param robots: (robot, incarnation) for each robot the task needs; all must be on duty.
    """

    task: _Id
    revision: int
    robots: Annotated[tuple[tuple[_Id, int], ...], Bounds(length_max=TEAM_MAX)]


class ReportKind(IntEnum):
    """Kind of report about a held task; the numbers are part of the wire format."""

    STARTED = 1
    DONE = 2
    FAILED = 3
    STOPPED = 4  # the robot stopped working on the task, on request or because it cannot continue
    # As STOPPED and FAILED, for a pickup that has certainly not touched the load.
    STOPPED_UNTOUCHED = 5
    FAILED_UNTOUCHED = 6

    @property
    def plain(self) -> ReportKind:
        """The kind without its statement about the load."""
        if self is ReportKind.STOPPED_UNTOUCHED:
            return ReportKind.STOPPED
        if self is ReportKind.FAILED_UNTOUCHED:
            return ReportKind.FAILED
        return self

    @property
    def untouched(self) -> bool:
        """Whether the report states that the robot has not touched the load."""
        return self in (ReportKind.STOPPED_UNTOUCHED, ReportKind.FAILED_UNTOUCHED)


@value
class Report:
    """
    Operation that reports a robot's progress on a task.

    :param award: number of the award under which the robot holds the task.
    :param robot: the reporting robot; it has stopped unless `kind` is STARTED.
    """

    task: _Id
    award: int
    robot: _Id
    kind: ReportKind
    reason: _Reason = ''


Operation = AddTask | CancelTask | Renew | Award | Report


class TaskResultStatus(IntEnum):
    """Result status of an operation; the numbers are stored in snapshots."""

    DONE = 1
    CONFLICT = 2  # the task is not in the expected state; the result has its current revision
    NOT_FOUND = 3  # the task does not exist, or has ended and been evicted
    EXISTS = 4  # a task with this name already exists
    FULL = 5  # too many tasks or robots
    INVALID = 6  # wrong number of robots for the task, or a duplicate robot
    NOT_ON_DUTY = 7  # a robot is off duty or has rebooted
    BLOCKED = 8  # lower-order tasks in the same group have not ended
    ENDED = 9  # the task has already ended
    SESSION_EXPIRED = 10  # not applied now; unknown whether it was applied earlier


@value
class TaskResult(OperationOutcome):
    """
    Result of one operation.

    :param index: log index of the operation.
    :param revision: revision of the task after the operation; 0 if the task does not exist or none
        is involved.
    """

    status: TaskResultStatus
    index: int
    revision: int = 0


# Failure reasons shown to users; the client maps them back to their status.
REASONS = {
    TaskResultStatus.CONFLICT: 'the task does not stand as expected',
    TaskResultStatus.NOT_FOUND: 'there is no such task, or it is forgotten',
    TaskResultStatus.EXISTS: 'there is a task of this name already',
    TaskResultStatus.FULL: 'there are too many tasks',
    TaskResultStatus.INVALID: 'the number of robots is not what the task takes',
    TaskResultStatus.NOT_ON_DUTY: 'a robot is not on duty',
    TaskResultStatus.BLOCKED: 'tasks of a lower order in its group have not ended',
    TaskResultStatus.ENDED: 'the task has ended already',
    TaskResultStatus.SESSION_EXPIRED: EXPIRED,
}
REASONS_WITH_DATA = {
    **REASONS,
    TaskResultStatus.FULL: 'there are too many tasks, or the key-value store is full',
}
REASONS_WITH_PLACES = {
    **REASONS_WITH_DATA,
    TaskResultStatus.CONFLICT: 'a robot is working on the transport; cancel it first',
    TaskResultStatus.INVALID: 'the task is not a transport, or no robot has picked up its load',
}
REASONS_WITH_TERMS = {
    **REASONS_WITH_DATA,
    TaskResultStatus.CONFLICT: 'the task does not wait for this confirmation',
}
