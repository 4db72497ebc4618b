"""
Operations on missions and their results.

A mission's *worker* is the robot that runs its code, and holds a lease in the key-value store. Once
the lease expires, another robot may claim the mission, which increments its *epoch*; appends from a
lower epoch are refused. Each append also states how many commands precede it, so nothing is
appended twice or after unseen commands.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds, Kinds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.replicated_type import OperationOutcome
from swarm_consensus.features.fleet.missions.protocol.bounds import (
    APPEND_EVENTS_MAX,
    AttemptNumber,
    MissionId,
    Name,
    Payload,
    Text,
)
from swarm_consensus.features.fleet.missions.protocol.events import AnyCommandEvent

# Duration of one `Pause` in committed time.
PAUSE_MS = 3000


@value
class BeginMission:
    """
    Start a mission.

    :param mission: name of the mission, unique in the swarm.
    :param name: name of the mission's code.
    :param robot: first worker; '' lets any robot claim the mission.
    :param lease: lease of that robot.
    """

    mission: MissionId
    name: Name
    input: Payload
    robot: str = ''
    lease: int = 0


@value
class ClaimMission:
    """
    Become the worker of a mission that has lost its worker or needs different code.

    :param epoch: the mission's current epoch.
    :param code: fingerprint of the robot's copy of the mission code; an unused number if code with
        that fingerprint has halted the mission, but this robot can replay it.
    """

    mission: MissionId
    epoch: int
    robot: str
    lease: int
    code: int


@value
class AppendCommands:
    """
    Append commands issued by the mission's code.

    :param epoch: the worker's epoch.
    :param commands: number of numbered commands that precede these in the history.
    :param length: number of history events that the code has seen; commands that end the run are
        refused unless it has seen all.
    :param begun: activities among these that the worker starts immediately under its lease.
    """

    mission: MissionId
    epoch: int
    commands: int
    length: int
    events: Annotated[tuple[AnyCommandEvent, ...], Bounds(length_max=APPEND_EVENTS_MAX)]
    begun: Annotated[tuple[int, ...], Bounds(length_max=APPEND_EVENTS_MAX)] = ()


@value
class Attempt:
    """Identifier of an attempt within a mission, run and activity."""

    mission: MissionId
    run: int
    activity: int
    attempt: AttemptNumber


@value
class StartActivity:
    """Start an attempt unless another robot already has."""

    attempt: Attempt
    robot: str
    lease: int


class EndKind(IntEnum):
    """
    Outcome of an attempt; the values are stored in the log.

    UNKNOWN: the robot is alive but does not know how far the attempt got. STOPPED: a stop
    interrupted it, and it must not be retried.
    """

    COMPLETED = 1
    FAILED = 2
    CANCELLED = 3
    UNKNOWN = 4
    STOPPED = 5


@value
class EndActivity:
    """
    Report the outcome of an attempt.

    :param robot: robot that started the attempt.
    :param lease: lease under which it was started.
    :param kind: the error kind, if the attempt failed.
    """

    attempt: Attempt
    robot: str
    lease: int
    end: EndKind
    result: Payload = b''
    kind: Name = ''
    message: Text = ''


@value
class AttemptHeartbeat:
    """Heartbeat of an attempt, with progress details that the next attempt receives."""

    attempt: Attempt
    robot: str
    lease: int
    details: Payload


@value
class Signal:
    """Send a signal to a mission."""

    mission: MissionId
    name: Name
    payload: Payload


@value
class CancelMission:
    """Request cancellation of a mission."""

    mission: MissionId
    reason: Text


@value
class Halt:
    """
    Halt a mission whose code does not match its history.

    :param epoch: the worker's epoch.
    :param code: fingerprint of that code.
    """

    mission: MissionId
    epoch: int
    code: int
    reason: Text


@value
class ForgetMission:
    """Delete a finished mission."""

    mission: MissionId


@value
class Pause:
    """
    Freeze the timeouts of activities, or timers, for PAUSE_MS; a stopped robot renews it.

    It expires by itself, so a robot that dies during a stop leaves nothing paused.

    :param numbers: numbers of the commands that scheduled the activities or timers.
    """

    mission: MissionId
    run: int
    numbers: Annotated[tuple[int, ...], Bounds(length_max=APPEND_EVENTS_MAX)]


OPERATIONS: tuple[tuple[int, type], ...] = (
    (1, BeginMission),
    (2, ClaimMission),
    (3, AppendCommands),
    (4, StartActivity),
    (5, EndActivity),
    (6, AttemptHeartbeat),
    (7, Signal),
    (8, CancelMission),
    (9, Halt),
    (10, ForgetMission),
    (11, Pause),
)
Operation = (
    BeginMission
    | ClaimMission
    | AppendCommands
    | StartActivity
    | EndActivity
    | AttemptHeartbeat
    | Signal
    | CancelMission
    | Halt
    | ForgetMission
    | Pause
)
AnyOperation = Annotated[Operation, Kinds(OPERATIONS)]


class MissionResultStatus(IntEnum):
    """Status of an operation; the values are stored in snapshots."""

    DONE = 1
    EXISTS = 2  # a mission with this name exists
    NOT_FOUND = 3  # no such mission
    CLOSED = 4  # the mission has finished
    FENCED = 5  # another worker owns the mission
    CONFLICT = 6  # the history or attempt is not in the expected state
    FULL = 7  # a limit is reached
    INVALID = 8  # the operation is inconsistent or contradicts the history
    SESSION_EXPIRED = 9  # not applied now, and whether it was applied earlier is no longer known


@value
class MissionResult(OperationOutcome):
    """
    Result of one operation.

    :param index: log index of the operation's entry.
    :param epoch: the mission's epoch afterward.
    :param length: length of the mission's history afterward.
    """

    status: MissionResultStatus
    index: int
    epoch: int = 0
    length: int = 0
