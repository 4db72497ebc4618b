"""Operations and rows of the control table; they are stored, so their fields never change."""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds, Kinds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.replicated_type import OperationCommand, OperationOutcome
from swarm_consensus.features.fleet.tasks.protocol.allocation.errors import AllocationError
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import (
    ID_CHARACTERS_MAX,
    ONE_ROBOT,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    DROPOFF,
    PICKUP,
    AddTaskWithPlaces,
    TaskPlace,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    REASON_CHARACTERS_MAX,
    TaskResultStatus,
)

SIGNALS_MAX = 16
SIGNAL_CHARACTERS_MAX = 128

_Id = Annotated[str, Bounds(length_max=ID_CHARACTERS_MAX)]
_Reason = Annotated[str, Bounds(length_max=REASON_CHARACTERS_MAX)]
_Signals = Annotated[tuple[str, ...], Bounds(length_max=SIGNALS_MAX)]


class RobotAction(IntEnum):
    """An operator's order to one robot; the numbers are those of srv/ControlFleet.srv."""

    OUT_OF_SERVICE = 1
    IN_SERVICE = 2
    CHARGE = 3
    GO_TO = 4


@value
class OrderRobot:
    """Operation that replaces the order of a robot. Only GO_TO has a place."""

    robot: _Id
    action: RobotAction
    place: TaskPlace | None = None
    hand_back: bool = False
    why: _Reason = ''


@value
class ParkAll:
    """Operation that parks all robots, or with `parked` false releases them."""

    parked: bool
    why: _Reason = ''


class OrderState(IntEnum):
    """How far a robot has followed an order."""

    UNDER_WAY = 1
    ARRIVED = 2
    FAILED = 3


@value
class OrderProgress:
    """Operation and row: a robot's report about the order with a log index."""

    robot: _Id
    order: int
    state: OrderState
    text: _Reason = ''


@value
class SetLocation:
    """Operation and row: a location that is added or moved, or without a place removed."""

    name: _Id
    place: TaskPlace | None


@value
class DropLocation:
    """Operation: remove a location that swarm.yaml does not have, so that it needs no row."""

    name: _Id


@value
class TaskTerms:
    """The robot that must do a task, or ''; and the steps that a person must confirm."""

    robot: _Id = ''
    confirm_pickup: bool = False
    confirm_dropoff: bool = False
    confirm_timeout_ms: int = 0

    def confirms(self, step: str) -> bool:
        """Return whether a step ends only when a person confirms it."""
        return {PICKUP: self.confirm_pickup, DROPOFF: self.confirm_dropoff}.get(step, False)


@value
class AddTaskWithTerms:
    """
    Operation that adds a task for one robot, or a transport with confirmations.

    :raises AllocationError: the terms do not fit the task.
    """

    add: AddTaskWithPlaces
    terms: TaskTerms

    def __post_init__(self) -> None:
        task = self.add.add.task
        terms = self.terms
        if terms.robot and (task.group or task.robots != 1):
            raise AllocationError('a task for one robot cannot have a group or a team')
        if len(ONE_ROBOT + terms.robot) > ID_CHARACTERS_MAX:
            raise AllocationError('the name of the robot is too long')
        confirms = terms.confirm_pickup or terms.confirm_dropoff
        if confirms and len(self.add.places) != 2:
            raise AllocationError('only a transport can wait for a confirmation')
        if terms.confirm_timeout_ms and not confirms:
            raise AllocationError('a confirmation timeout needs a step to confirm')


@value
class ConfirmStep:
    """Operation that ends the step at which a transport waits; `step` is '' for either."""

    task: _Id
    step: _Id = ''


@value
class MissionSignals:
    """Operation and row: the signals that a mission awaits, and those that it handles."""

    mission: str
    # `MissionRow.begun`, since a name can be used again.
    begun: int
    awaited: _Signals = ()
    handled: _Signals = ()


TermsOperation = AddTaskWithTerms | ConfirmStep
OperatorOperation = OrderRobot | ParkAll | SetLocation | DropLocation
ControlOperation = OperatorOperation | TermsOperation | OrderProgress | MissionSignals
_KINDS = Kinds(
    (
        (1, OrderRobot),
        (2, ParkAll),
        (3, OrderProgress),
        (4, SetLocation),
        (5, AddTaskWithTerms),
        (6, ConfirmStep),
        (7, MissionSignals),
        (8, DropLocation),
    )
)


@value
class ControlCommand(OperationCommand):
    """Log command for one operation on the control table."""

    operation: Annotated[ControlOperation, _KINDS]


@value
class ControlResult(OperationOutcome):
    """Result of a `ControlCommand`."""

    status: TaskResultStatus
    index: int


@value
class RobotOrder:
    """The order that a robot has. After a charge, a robot that was in service works again."""

    index: int
    order: OrderRobot
    out_of_service: bool


@value
class ParkOrder:
    """The order to all robots to park."""

    index: int
    why: _Reason


@value
class ConfirmationRow:
    """
    The confirmations of the transport that the entry `added_index` has added.

    :param reached: `Itinerary.since` of the step whose work is done and not confirmed; else 0.
    :param reached_ms: the committed time at which that work was done.
    """

    task: _Id
    added_index: int
    terms: TaskTerms
    reached: int = 0
    reached_ms: int = 0


@value
class ControlImage:
    """State image of the control table; rows are sorted by name."""

    parked: ParkOrder | None = None
    orders: tuple[RobotOrder, ...] = ()
    progress: tuple[OrderProgress, ...] = ()
    locations: tuple[SetLocation, ...] = ()
    confirmations: tuple[ConfirmationRow, ...] = ()
    signals: tuple[MissionSignals, ...] = ()
