"""
Events in a mission's history, in log order; they may be stored for years.

There are two kinds of events. *Commands* are requests from the mission's code. Its worker appends
them, and a replay issues the same ones in the same order. *Facts* are things that happened to the
mission, delivered to the code in history order. Appending takes time, so other facts may appear
between a fact and the command it caused. This is harmless, because a command depends only on the
facts delivered before it.

Commands other than markers are numbered from 1 in request order. The number identifies an activity,
timer or child within its mission.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds, Kinds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.missions.protocol.activity_policy import Delivery, Retry
from swarm_consensus.features.fleet.missions.protocol.bounds import (
    SIGNALS_KEPT_MAX,
    AttemptNumber,
    Duration,
    MissionId,
    Name,
    Payload,
    Text,
)


class Timeout(IntEnum):
    """Type of an expired timeout; the values are stored in the log."""

    SCHEDULE_TO_START = 1
    START_TO_CLOSE = 2
    HEARTBEAT = 3


class MissionStatus(IntEnum):
    """The status of a mission; the numbers are in the log and in msg/MissionState.msg."""

    RUNNING = 1
    COMPLETED = 2
    FAILED = 3
    CANCELLED = 4
    # The code diverged from the history; the mission waits for a robot that can replay it.
    NONDETERMINISTIC = 5

    @property
    def closed(self) -> bool:
        """Whether this status is final."""
        return self in (MissionStatus.COMPLETED, MissionStatus.FAILED, MissionStatus.CANCELLED)


# -- facts ----------------------------------------------------------------------------------------


@value
class MissionStarted:
    """
    Start of a run; always the first event.

    :param run: run number, from 1; each `continue_as_new` starts a new run.
    :param parent: ID of the parent mission; '' if there is none.
    :param parent_number: this child's number in the parent.
    """

    name: Name
    input: Payload
    run: int
    parent: MissionId = ''
    parent_number: int = 0


@value
class WorkerChanged:
    """
    Another robot, or another boot of the same robot, now runs the code.

    :param epoch: fencing number; appends with a lower one are refused.
    """

    robot: str
    epoch: int


@value
class ActivityStarted:
    """
    A robot has exclusively started an attempt.

    :param lease: lease of the robot's boot; when it expires, the attempt is lost.
    """

    activity: int
    attempt: AttemptNumber
    robot: str
    lease: int


@value
class ActivityCompleted:
    """An attempt has succeeded."""

    activity: int
    attempt: AttemptNumber
    result: Payload


@value
class ActivityFailed:
    """
    An attempt has failed.

    :param kind: error kind, as matched by the retry policy.
    :param final: whether the failure is reported to the code instead of being retried.
    """

    activity: int
    attempt: AttemptNumber
    kind: Name
    message: Text
    final: bool


@value
class ActivityTimedOut:
    """An attempt has timed out; `final` is as in ActivityFailed."""

    activity: int
    attempt: AttemptNumber
    timeout: Timeout
    final: bool


@value
class ActivityLost:
    """
    An attempt's outcome is unknown: its robot is gone or has lost its executor.

    `final` is as in ActivityFailed.
    """

    activity: int
    attempt: AttemptNumber
    final: bool


@value
class ActivityCancelled:
    """An activity was cancelled on request."""

    activity: int


@value
class TimerFired:
    """A timer has expired."""

    timer: int


@value
class SignalReceived:
    """The mission has received a signal."""

    name: Name
    payload: Payload


@value
class ChildEnded:
    """
    A child mission has finished.

    :param result: the result, if the child completed.
    :param kind: the error kind, if the child failed.
    """

    child: int
    status: MissionStatus
    result: Payload
    kind: Name
    message: Text


@value
class CancelRequested:
    """Cancellation of the mission was requested."""

    reason: Text


@value
class ContinueAdvised:
    """
    The history is so large that the code should continue as new; at most once in a run.

    :param all_missions: whether the cause is the limit that all missions share.
    """

    all_missions: bool


# -- commands -------------------------------------------------------------------------------------


@value
class ActivityScheduled:
    """
    The code schedules an activity.

    :param robot: robot that must run it; '' for the mission's worker, ANY_ROBOT for any capable
        robot.
    :param schedule_to_start_ms: maximum time until the first attempt starts; 0 for no limit.
    :param start_to_close_ms: maximum duration of one attempt; 0 for no limit.
    :param heartbeat_ms: maximum time between heartbeats; 0 if the activity sends none.
    """

    number: int
    name: Name
    input: Payload
    robot: str
    delivery: Delivery
    schedule_to_start_ms: Duration
    start_to_close_ms: Duration
    heartbeat_ms: Duration
    retry: Retry


@value
class ActivityCancelRequested:
    """The code requests cancellation of an activity."""

    number: int
    activity: int


@value
class TimerStarted:
    """The code starts a timer."""

    number: int
    duration_ms: Duration


@value
class TimerCancelled:
    """The code cancels a timer."""

    number: int
    timer: int


@value
class ChildStarted:
    """The code starts a child mission."""

    number: int
    name: Name
    input: Payload


@value
class ChildCancelRequested:
    """The code requests cancellation of a child mission."""

    number: int
    child: int


@value
class SideEffectRecorded:
    """The recorded result of a side effect, which this event delivers to the code."""

    number: int
    value: Payload


@value
class VersionMarked:
    """
    Marker of the code version that applies from this point on.

    Markers are unnumbered and looked up by name, so code may stop requesting them.
    """

    change: Name
    version: int


@value
class MissionCompleted:
    """The code has returned."""

    number: int
    result: Payload


@value
class MissionFailed:
    """The code has raised an exception and its compensation has finished."""

    number: int
    kind: Name
    message: Text


@value
class MissionCancelled:
    """The code has finished because of a cancellation request."""

    number: int
    message: Text


@value
class MissionContinued:
    """
    The code continues as a new run with a new history.

    :param signals: the unread signals.
    """

    number: int
    input: Payload
    signals: Annotated[tuple[SignalReceived, ...], Bounds(length_max=SIGNALS_KEPT_MAX)] = ()


FACTS: tuple[tuple[int, type], ...] = (
    (1, MissionStarted),
    (2, WorkerChanged),
    (3, ActivityStarted),
    (4, ActivityCompleted),
    (5, ActivityFailed),
    (6, ActivityTimedOut),
    (7, ActivityLost),
    (8, ActivityCancelled),
    (9, TimerFired),
    (10, SignalReceived),
    (11, ChildEnded),
    (12, CancelRequested),
    (13, ContinueAdvised),
)
COMMANDS: tuple[tuple[int, type], ...] = (
    (32, ActivityScheduled),
    (33, ActivityCancelRequested),
    (34, TimerStarted),
    (35, TimerCancelled),
    (36, ChildStarted),
    (37, ChildCancelRequested),
    (38, SideEffectRecorded),
    (39, VersionMarked),
    (40, MissionCompleted),
    (41, MissionFailed),
    (42, MissionCancelled),
    (43, MissionContinued),
)

Fact = (
    MissionStarted
    | WorkerChanged
    | ActivityStarted
    | ActivityCompleted
    | ActivityFailed
    | ActivityTimedOut
    | ActivityLost
    | ActivityCancelled
    | TimerFired
    | SignalReceived
    | ChildEnded
    | CancelRequested
    | ContinueAdvised
)
MissionCommandEvent = (
    ActivityScheduled
    | ActivityCancelRequested
    | TimerStarted
    | TimerCancelled
    | ChildStarted
    | ChildCancelRequested
    | SideEffectRecorded
    | VersionMarked
    | MissionCompleted
    | MissionFailed
    | MissionCancelled
    | MissionContinued
)
Event = Fact | MissionCommandEvent

COMMAND_TYPES: frozenset[type] = frozenset(cls for _, cls in COMMANDS)
CLOSING_TYPES: frozenset[type] = frozenset(
    (MissionCompleted, MissionFailed, MissionCancelled, MissionContinued)
)

AnyEvent = Annotated[Event, Kinds(FACTS + COMMANDS)]
AnyCommandEvent = Annotated[MissionCommandEvent, Kinds(COMMANDS)]


@value
class Recorded:
    """
    An event as recorded in a history.

    :param time_ms: committed time when it was appended.
    """

    time_ms: int
    event: AnyEvent


def event_bytes(event: Event) -> int:
    """Return an event's size in bytes, as counted toward the memory limits."""
    size = _OVERHEAD_BYTES
    for name in _SIZED.get(type(event), ()):
        size += len(getattr(event, name))
    if isinstance(event, MissionContinued):
        size += sum(event_bytes(signal) for signal in event.signals)
    return size


_OVERHEAD_BYTES = 100
_SIZED: dict[type, tuple[str, ...]] = {
    MissionStarted: ('input', 'name'),
    ActivityScheduled: ('input', 'name'),
    ActivityCompleted: ('result',),
    ActivityFailed: ('message',),
    SignalReceived: ('payload', 'name'),
    ChildStarted: ('input', 'name'),
    ChildEnded: ('result', 'message'),
    CancelRequested: ('reason',),
    SideEffectRecorded: ('value',),
    MissionCompleted: ('result',),
    MissionFailed: ('message',),
    MissionCancelled: ('message',),
    MissionContinued: ('input',),
}
