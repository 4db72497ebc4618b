"""Values that explain the work of a swarm; their fields are those of the messages of that name."""

from __future__ import annotations

from enum import StrEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus

# Stands for a number that is not known; messages between robots cannot hold NaN.
UNKNOWN = -1.0
TEXT_CHARACTERS_MAX = 1024

_Text = Annotated[str, Bounds(length_max=TEXT_CHARACTERS_MAX)]


class WorkerActivity(StrEnum):
    """Values of `WorkerSummary.state`."""

    IDLE = 'idle'
    BUSY = 'busy'
    PAUSED = 'paused'
    OFF_DUTY = 'off_duty'
    SILENT = 'silent'
    SUSPECT = 'suspect'
    UNKNOWN = 'unknown'


class TaskCause(StrEnum):
    """Values of `TaskExplanation.code`; docs/tasks.md describes them."""

    AWARDED = 'awarded'
    STOPPING = 'stopping'
    LOAD_WAITING = 'load_waiting'
    CONFIRMATION = 'confirmation'
    MAY_REPEAT = 'may_repeat'
    NO_WORKER = 'no_worker'
    NO_CAPABILITY = 'no_capability'
    PAYLOAD = 'payload'
    TEAM_TOO_SMALL = 'team_too_small'
    BLOCKED = 'blocked'
    NOT_OPEN = 'not_open'
    UNREACHABLE = 'unreachable'
    CLOSED_OFF = 'closed_off'
    OUT_OF_RANGE = 'out_of_range'
    TOO_LATE = 'too_late'
    UNAVAILABLE = 'unavailable'
    BUSY = 'busy'
    BIDDING = 'bidding'
    UNKNOWN = 'unknown'


@value
class WorkerSummary:
    """What the swarm knows about one worker; see msg/WorkerSummary.msg."""

    robot: str
    state: str
    code: str = ''
    reason: _Text = ''
    battery: float = UNKNOWN
    described: bool = False
    capabilities: tuple[str, ...] = ()
    payload: float = 0.0
    tasks: tuple[str, ...] = ()
    since: float = UNKNOWN


@value
class TaskExplanation:
    """Why a task waits, or why its robots got it; see msg/TaskExplanation.msg."""

    task: str
    status: TaskStatus
    code: str
    text: _Text
    robots: tuple[str, ...] = ()
    failed_by: tuple[str, ...] = ()
    since: float = 0.0
    bid: float = UNKNOWN
    distance: float = UNKNOWN
    runner_up: str = ''
    runner_up_bid: float = UNKNOWN
