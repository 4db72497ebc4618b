"""
What can be asked of the missions of a swarm, and what comes back.

Who runs a mission's code is its *worker*: a robot with a lease of the key-value store. When the
lease has ended another robot may claim the mission, which gives it a higher *epoch*; whatever a
worker of a lower epoch still appends is refused. And each append says how many commands there are
in the history before it, so that nothing is appended twice, or after something that was not seen.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.protocols.bounds import Bounds, Kinds
from swarm_consensus.protocols.missions.bounds import (
    APPEND_EVENTS_MAX,
    AttemptNumber,
    MissionId,
    Name,
    Payload,
    Text,
)
from swarm_consensus.protocols.missions.events import AnyCommandEvent
from swarm_consensus.protocols.values import value

# The format that brought `Pause`, and how long one `Pause` lasts, in committed time.
PAUSE_FORMAT, PAUSE_MS = 13, 3000


@value
class Begin:
    """
    Begin a mission.

    :param mission: name of the mission, unique in the swarm.
    :param name: of its code.
    :param robot: its first worker; '': whoever claims it.
    :param lease: of that robot.
    """

    mission: MissionId
    name: Name
    input: Payload
    robot: str = ''
    lease: int = 0


@value
class Claim:
    """
    Become the worker of a mission whose worker is gone, or which waits for other code.

    :param epoch: at which the mission stands.
    :param code: fingerprint of the robot's code of the mission.
    """

    mission: MissionId
    epoch: int
    robot: str
    lease: int
    code: int


@value
class Append:
    """
    Append what the code asked for.

    :param epoch: of the worker.
    :param commands: numbered commands in the history before these.
    :param length: events in the history that the code has seen, where these end the run: it must
        have seen all; else it does not count.
    :param begun: activities among these that the worker begins at once, with its lease.
    """

    mission: MissionId
    epoch: int
    commands: int
    length: int
    events: Annotated[tuple[AnyCommandEvent, ...], Bounds(length_max=APPEND_EVENTS_MAX)]
    begun: Annotated[tuple[int, ...], Bounds(length_max=APPEND_EVENTS_MAX)] = ()


@value
class Attempt:
    """Which attempt of which activity of which run."""

    mission: MissionId
    run: int
    activity: int
    attempt: AttemptNumber


@value
class StartActivity:
    """Begin an attempt, if nobody has."""

    attempt: Attempt
    robot: str
    lease: int


class EndKind(IntEnum):
    """
    How an attempt ended; the numbers are in the log.

    UNKNOWN: the robot that ran it is there, and does not know how far it came.
    STOPPED: a stop interrupted it, and it must not run again; from PAUSE_FORMAT on.
    """

    COMPLETED = 1
    FAILED = 2
    CANCELLED = 3
    UNKNOWN = 4
    STOPPED = 5


@value
class EndActivity:
    """
    Say how an attempt ended.

    :param robot: that had begun it.
    :param lease: with which it had.
    :param kind: of the error, where it failed.
    """

    attempt: Attempt
    robot: str
    lease: int
    end: EndKind
    result: Payload = b''
    kind: Name = ''
    message: Text = ''


@value
class Heartbeat:
    """A sign of life of an attempt, with how far it is; the next attempt is told."""

    attempt: Attempt
    robot: str
    lease: int
    details: Payload


@value
class Signal:
    """Tell a mission something."""

    mission: MissionId
    name: Name
    payload: Payload


@value
class Cancel:
    """Ask a mission to end."""

    mission: MissionId
    reason: Text


@value
class Halt:
    """
    Stop a mission whose code does not fit its history.

    :param epoch: of the worker.
    :param code: fingerprint of that code.
    """

    mission: MissionId
    epoch: int
    code: int
    reason: Text


@value
class Forget:
    """Delete a mission that has ended."""

    mission: MissionId


@value
class Pause:
    """
    Freeze the timeouts of activities, or timers, for PAUSE_MS; a stopped robot renews it.

    It expires by itself, so a robot that dies during a stop leaves nothing paused.

    :param numbers: of the commands that scheduled them.
    """

    mission: MissionId
    run: int
    numbers: Annotated[tuple[int, ...], Bounds(length_max=APPEND_EVENTS_MAX)]


OPERATIONS: tuple[tuple[int, type], ...] = (
    (1, Begin),
    (2, Claim),
    (3, Append),
    (4, StartActivity),
    (5, EndActivity),
    (6, Heartbeat),
    (7, Signal),
    (8, Cancel),
    (9, Halt),
    (10, Forget),
    (11, Pause),
)
Operation = (
    Begin
    | Claim
    | Append
    | StartActivity
    | EndActivity
    | Heartbeat
    | Signal
    | Cancel
    | Halt
    | Forget
    | Pause
)
AnyOperation = Annotated[Operation, Kinds(OPERATIONS)]


class MissionResultStatus(IntEnum):
    """The result of an operation; the numbers are in snapshots."""

    DONE = 1
    EXISTS = 2  # there is a mission of this name
    NOT_FOUND = 3  # there is none
    CLOSED = 4  # it has ended
    FENCED = 5  # another worker has it, or has it still
    CONFLICT = 6  # its history, or the attempt, does not stand as expected
    FULL = 7  # a bound is reached
    INVALID = 8  # it contradicts the history, or itself
    SESSION_EXPIRED = 9  # whether it happened before is forgotten; now it did not


@value
class MissionResult:
    """
    What one operation did.

    :param index: log index of the entry that did it.
    :param epoch: of the mission afterwards.
    :param length: of its history afterwards.
    """

    status: MissionResultStatus
    index: int
    epoch: int = 0
    length: int = 0
