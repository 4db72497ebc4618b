"""Operations and rows of the worker roster; they are stored, so their fields never change."""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import SIGNED, Bounds, Kinds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.replicated_type import OperationCommand, OperationOutcome
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import (
    ID_CHARACTERS_MAX,
    Worker,
)
from swarm_consensus.features.fleet.tasks.protocol.explanations import UNKNOWN
from swarm_consensus.features.fleet.tasks.protocol.operations import REASON_CHARACTERS_MAX

# Reason code of a worker that is paused by a stop of the swarm.
STOP_CODE = 'stop'
# The code of a worker whose robot follows the goal of another client.
TAKEN_OVER_CODE = 'taken_over'
# The stored value of `RosterRow.absent_ms` for a worker that is not absent.
NOT_ABSENT = -1

_Id = Annotated[str, Bounds(length_max=ID_CHARACTERS_MAX)]


class Availability(IntEnum):
    """State of a worker, as its robot reports it."""

    ON_DUTY = 1
    PAUSED = 2
    OFF_DUTY = 3
    SILENT = 4


@value
class DescribeWorker:
    """
    Operation that replaces the description of a robot's worker.

    :param worker: the worker when it was last on duty; None if it has never been.
    """

    robot: _Id
    availability: Availability
    worker: Worker | None = None
    battery: float = UNKNOWN
    code: _Id = ''
    reason: Annotated[str, Bounds(length_max=REASON_CHARACTERS_MAX)] = ''


@value
class DescribeAward:
    """Operation that stores why a robot got a task; see msg/TaskExplanation.msg."""

    task: _Id
    award: int
    bid: float
    distance_m: float
    runner_up: _Id = ''
    runner_up_bid: float = UNKNOWN


@value
class CountHandBack:
    """Operation that counts a task which a robot handed back after it had set off."""

    robot: _Id
    task: _Id


RosterOperation = DescribeWorker | DescribeAward | CountHandBack


@value
class RosterCommand(OperationCommand):
    """Log command for one operation on the roster."""

    operation: Annotated[
        RosterOperation, Kinds(((1, DescribeWorker), (2, DescribeAward), (3, CountHandBack)))
    ]


@value
class RosterOutcome(OperationOutcome):
    """Result of a `RosterCommand`."""

    applied: bool


@value
class Setback:
    """
    A task that a robot failed or handed back.

    :param confirmed: whether another robot has since done the task.
    """

    task: _Id
    failed: bool
    confirmed: bool = False


@value
class RosterRow:
    """
    A worker in the roster. Times are in committed time.

    :param since_ms: time of the last change of its availability.
    :param absent_ms: time since which it has not been on duty; NOT_ABSENT if it is on duty, or
        paused by a stop.
    :param setbacks: its latest setbacks since it last completed a task.
    :param suspensions: how often it was suspended since then; it is suspect if this is not 0.
    :param suspended_until_ms: end of its suspension; 0 if it may take tasks.
    """

    description: DescribeWorker
    since_ms: int
    absent_ms: Annotated[int, SIGNED] = NOT_ABSENT
    setbacks: tuple[Setback, ...] = ()
    suspensions: int = 0
    suspended_until_ms: int = 0

    @property
    def present(self) -> bool:
        """Whether the worker is on duty, or paused by a stop."""
        return self.absent_ms < 0


@value
class RosterImage:
    """
    State image of the roster, sorted by robot or task.

    :param failures: each live task that has failed, with the robots that failed it.
    """

    rows: tuple[RosterRow, ...]
    failures: tuple[tuple[_Id, tuple[_Id, ...]], ...]
    awards: tuple[DescribeAward, ...]
