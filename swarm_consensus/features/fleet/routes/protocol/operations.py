"""
Commands of the route table. Lengths are in millimetres, and times in milliseconds.

`base` is the version of the table that a robot acted on. The operation is stale if the robot's
route has been replaced or cleared since. The robot chooses `tag`, to recognize its own entry.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds, Kinds
from swarm_consensus.core.base.geometry.types import PointMm
from swarm_consensus.core.base.units import MM_PER_M
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.replicated_type import OperationCommand, OperationOutcome

ROBOTS_MAX = 256
# The most points of one route.
POINTS_MAX = 1024
CLOSURES_MAX = 256
# The next three bounds keep all products of the geometry within 64 bits.
COORDINATE_MAX_MM = 10**9
# The longest step on each axis.
STEP_MAX_MM = 16_000
CLEARANCE_MAX_MM = 10_000
# The bound of durations in ms, of horizons in mm and of speeds in mm/s.
AMOUNT_MAX = 2**31 - 1

# The codec enforces the bounds of these types. Code that is not encoded uses PointMm.
Millimetres = Annotated[int, Bounds(minimum=-COORDINATE_MAX_MM, maximum=COORDINATE_MAX_MM)]
Spot = tuple[Millimetres, Millimetres]
Spots = Annotated[tuple[Spot, ...], Bounds(length_max=POINTS_MAX)]
Robots = Annotated[tuple[str, ...], Bounds(length_max=ROBOTS_MAX)]
# The x, y and arrival time of a point, as differences to the point before it.
Move = tuple[Millimetres, Millimetres, int]
# A step of the proposed route, the id of the route that goes first there, and that route's step.
Precedence = tuple[int, int, int]


def in_range(*points: PointMm) -> bool:
    """Return whether the table accepts the coordinates of these points."""
    return all(abs(x) <= COORDINATE_MAX_MM and abs(y) <= COORDINATE_MAX_MM for x, y in points)


def in_range_m(*coordinates_m: float) -> bool:
    """Return whether the table accepts these coordinates. NaN is out of range."""
    return all(abs(each) * MM_PER_M <= COORDINATE_MAX_MM for each in coordinates_m)


# The names of the areas that robots close and reopen by themselves begin with this.
OBSTACLE_PREFIX = 'obstacle_'


class RouteStatus(IntEnum):
    """Status of an operation. Only DONE changes a route."""

    DONE = 0
    SESSION_EXPIRED = 1  # The operation may have been applied earlier.
    INVALID = 2  # A value is out of bounds, or the route keeps floor that it does not hold.
    STALE = 3  # The robot's route has changed since `base`, or it has passed the kept steps.
    UNKNOWN = 4  # The robot has no claim, or the closure does not exist.
    BLOCKED = 5  # Neither robot can go first, or a robot may be anywhere.
    CIRCULAR = 6  # Robots would wait for each other in a circle.
    CLOSED = 7  # The route enters closed floor.
    CONFLICT = 8  # The robot shares its floor, or the name belongs to another closure.
    BUSY = 9  # It is the turn of a robot that was refused repeatedly.
    FULL = 10  # The table has reached a limit of its size.
    NOT_LOST = 11  # A robot that still reports cannot be cleared.
    LOST = 12  # A robot at an unknown position cannot leave manual mode.


@value
class ClaimFloor:
    """
    Hold only the point `at`, or the line to it from `dock`. Later routes inherit the other fields.

    :param clearance: the distance between this robot's centre and that of any other.
    :param horizon: how far ahead of the robot its routes hold floor.
    :param graph: identifies the graph on which the robot plans.
    """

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

    :param moves: one for each point after `start`, including those that are kept.
    :param after: one for each encounter in which the other route goes first.
    :param goal: the index of the goal in the new route, or 0.
    :param work_ms: the expected stay at the goal.
    :param speed: the robot's usual speed in mm/s, for the estimates of other robots.
    :param pause: hold nothing beyond the point `goal` until the robot reports `onward`.
    :param last: go behind all other routes if the proposed order is circular.
    """

    robot: str
    base: int
    tag: int
    start: int
    keep: int
    moves: Annotated[tuple[Move, ...], Bounds(length_max=POINTS_MAX)]
    after: Annotated[tuple[Precedence, ...], Bounds(length_max=POINTS_MAX)] = ()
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
    """
    A closed rectangle with the corners `a` and `b` if `area` is set, else a closed edge.

    :param by: the robot that found the edge blocked.
    :param until_ms: the committed time at which it reopens, or 0 for never. The table sets it.
    """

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
