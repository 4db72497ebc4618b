"""
Commands of the route table. Lengths are in millimetres, and times in milliseconds.

`base` is the version of the table that a robot acted on. The operation is stale if the robot's
route has been replaced or cleared since. The robot chooses `tag`, to recognize its own entry.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds, Kinds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.state.replicated_type import OperationCommand, OperationOutcome

ROBOTS_MAX = 256
POINTS_MAX = 1024
CLOSURES_MAX = 256
# These three bounds keep all products of the geometry within 64 bits.
COORDINATE_MAX = 10**9
STEP_MAX = 16_000
CLEARANCE_MAX = 10_000
DURATION_MAX = 2**31 - 1

Millimetres = Annotated[int, Bounds(minimum=-COORDINATE_MAX, maximum=COORDINATE_MAX)]
Spot = tuple[Millimetres, Millimetres]
Spots = Annotated[tuple[Spot, ...], Bounds(length_max=POINTS_MAX)]
Robots = Annotated[tuple[str, ...], Bounds(length_max=ROBOTS_MAX)]


class RouteStatus(IntEnum):
    """Status of an operation. Only DONE changes a route."""

    DONE = 0
    SESSION_EXPIRED = 1
    INVALID = 2
    STALE = 3
    UNKNOWN = 4  # The robot has no claim, or the closure does not exist.
    BLOCKED = 5  # Neither robot can go first.
    CIRCULAR = 6
    CLOSED = 7
    CONFLICT = 8  # The robot shares its floor, or the name belongs to another closure.
    BUSY = 9  # It is the turn of a robot that was refused repeatedly.
    FULL = 10
    NOT_LOST = 11
    LOST = 12


@value
class ClaimFloor:
    """Hold only the point `at`, or the line to it from `dock`. Routes will hold `horizon` ahead."""

    robot: str
    base: int
    tag: int
    at: Spot
    clearance: int
    horizon: int = 3000
    graph: str = ''
    dock: Annotated[tuple[Spot, ...], Bounds(length_max=1)] = ()


@value
class ProposeRoute:
    """
    Replace a route from its point `start`. Held floor beyond the next `keep` steps is given up.

    :param moves: x, y and arrival time of each further point, as differences to the one before.
    :param after: (step, route id, its step) for each encounter in which that route goes first.
    :param pause: hold nothing beyond the point `goal` until the robot reports `onward`.
    :param last: go behind all other routes if the proposed order is circular.
    """

    robot: str
    base: int
    tag: int
    start: int
    keep: int
    moves: Annotated[
        tuple[tuple[Millimetres, Millimetres, int], ...], Bounds(length_max=POINTS_MAX)
    ]
    after: Annotated[tuple[tuple[int, int, int], ...], Bounds(length_max=POINTS_MAX)] = ()
    goal: int = 0
    work_ms: int = 0
    speed: int = 0
    pause: bool = False
    last: bool = False


@value
class YieldFloor:
    """Give up a route, except for `keep` held steps from its point `start`."""

    robot: str
    base: int
    tag: int
    start: int
    keep: int


@value
class WantFloor:
    """Ask idle robots to leave these points."""

    robot: str
    base: int
    points: Spots


@value
class RouteProgress:
    """The last point of a route that its robot has reached, and whether the pause is over."""

    robot: str
    route: int
    reached: int
    onward: bool = False


@value
class ReportProgress:
    """The reports that the leader has collected."""

    reports: Annotated[tuple[RouteProgress, ...], Bounds(length_max=ROBOTS_MAX)]


@value
class LoseRobot:
    """Drop the part of a silent robot's route that it does not hold."""

    robot: str


@value
class ClearRobot:
    """Free the floor of a lost robot."""

    robot: str


@value
class SetManual:
    """Take a robot out of right of way, or put it back if its position is known."""

    robot: str
    manual: bool


@value
class FloorClosure:
    """A closed rectangle with the corners `a` and `b` if `area` is set, else a closed edge."""

    name: str
    a: Spot
    b: Spot
    area: bool
    by: str = ''
    reason: str = ''
    until_ms: int = 0


@value
class CloseFloor:
    """Close floor for a duration; 0 means until it is reopened."""

    closure: FloorClosure
    duration_ms: int = 0


@value
class ReopenFloor:
    """Remove a closure."""

    name: str


RobotOperation = ClaimFloor | ProposeRoute | YieldFloor | WantFloor
OperatorChange = ClearRobot | CloseFloor | ReopenFloor | SetManual
RouteOperation = RobotOperation | ReportProgress | LoseRobot | OperatorChange
_KINDS = Kinds(
    (
        (0, ClaimFloor),
        (1, ProposeRoute),
        (2, YieldFloor),
        (3, WantFloor),
        (4, ReportProgress),
        (5, LoseRobot),
        (6, ClearRobot),
        (7, CloseFloor),
        (8, ReopenFloor),
        (9, SetManual),
    )
)


@value
class RouteCommand(OperationCommand):
    """Command with one operation on the route table."""

    operation: Annotated[RouteOperation, _KINDS]


@value
class RouteOutcome(OperationOutcome):
    """Outcome of an operation, with the id of the new route or the robots that are in the way."""

    status: RouteStatus
    route: int = 0
    robots: Robots = ()
