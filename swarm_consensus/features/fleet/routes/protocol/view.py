"""
One version of the route table. It never changes, so any thread can read it.

Step i of a route leads from point i - 1 to point i. One more step, of length 0 and never finished,
stands for the stay on the last point. The key of a step is `slot * STRIDE + i`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from itertools import pairwise
from typing import TYPE_CHECKING, Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.geometry.types import PointMm
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.routes.protocol.operations import (
    AMOUNT_MAX,
    CLEARANCE_MAX_MM,
    CLOSURES_MAX,
    POINTS_MAX,
    ROBOTS_MAX,
    STEP_MAX_MM,
    FloorClosure,
    Robots,
    Spots,
    in_range,
)

if TYPE_CHECKING:
    from swarm_consensus.core.base.geometry.segments import Ints

# The distance between the keys of two slots. It is greater than the number of any step.
STRIDE = 2 * POINTS_MAX
# The rows of an array of steps, which has one step in each column.
KEY = 0
TIME = 1  # The estimated end of the step, in ms of committed time.
CLEARANCE = 2  # That of the step's route, in mm.
SEGMENT = slice(3, 7)  # The four numbers of a Segment.
# Differences and sums of two times below this fit into 64 bits.
_TIME_LIMIT_MS = 2**62


@value
class RobotRoute:
    """
    A robot's route. It may drive from the point `reached` to `held`, unless it has `conflicts`.

    Snapshots store the fields as one flat array, so their order and number are fixed.
    """

    robot: str
    # The robot's number in the keys of steps. It stays the same until the robot is cleared.
    slot: int
    # The version of the table that introduced the route.
    id: int
    # The tag of the operation that introduced it.
    tag: int
    points: Spots
    # The estimated arrival at each point, in ms of committed time.
    times: Annotated[tuple[int, ...], Bounds(length_max=POINTS_MAX)]

    # These three come from the robot's last ClaimFloor; the lengths are in mm.
    clearance: int
    horizon: int
    graph: str

    # The committed time at which the robot last made progress, or got floor after a wait.
    reported_ms: int
    # Indices of points, which never decrease: 0 <= reached <= held < len(points).
    reached: int = 0
    held: int = 0

    # The index of the goal, or 0 if the route has none.
    goal: int = 0
    # The expected stay at the goal.
    work_ms: int = 0
    # The robot's usual speed in mm/s, or 0 if it has not proposed a route yet.
    speed: int = 0
    # The route holds nothing beyond `goal` until its robot reports `onward`.
    paused: bool = False

    # The robot has stopped reporting. The route then ends at `held`.
    lost: bool = False
    # The route was cut back to what it held, and must be planned again.
    cut: bool = False
    # The robots that hold some of the same floor, sorted. Each of them lists this robot too.
    conflicts: Robots = ()
    # The path that the robot asks idle robots to leave.
    wanted: Spots = ()
    # The proposals in a row that were refused because of newer routes.
    refusals: int = 0
    # The route is older than a restore or recovery, so its robot may be anywhere.
    unconfirmed: bool = False

    @property
    def held_points(self) -> tuple[PointMm, ...]:
        """The points from `reached` to `held`."""
        return self.points[self.reached : self.held + 1]

    @property
    def is_at_goal(self) -> bool:
        """Whether the robot has reached its goal, and stays there."""
        return self.paused and self.reached == self.goal

    def key_of(self, step: int) -> int:
        """Return the key of one of the route's steps."""
        return self.slot * STRIDE + step

    def keeps_bounds(self) -> bool:
        """Return whether the table can store the route, and compute with it without an overflow."""
        return self._has_valid_indices() and self._has_valid_amounts() and self._has_valid_points()

    def _has_valid_indices(self) -> bool:
        count = len(self.points)
        return (
            count <= POINTS_MAX
            and len(self.times) == count
            and 0 <= self.reached <= self.held < count
            and 0 <= self.goal < count
            and 0 <= self.slot < ROBOTS_MAX
        )

    def _has_valid_amounts(self) -> bool:
        return (
            0 < self.clearance <= CLEARANCE_MAX_MM
            and all(0 <= each <= AMOUNT_MAX for each in (self.horizon, self.work_ms, self.speed))
            and min(self.times) >= 0
            and max(self.times) < _TIME_LIMIT_MS
        )

    def _has_valid_points(self) -> bool:
        return in_range(*self.points) and all(
            abs(end_x - start_x) <= STEP_MAX_MM and abs(end_y - start_y) <= STEP_MAX_MM
            for (start_x, start_y), (end_x, end_y) in pairwise(self.points)
        )


@dataclass(frozen=True, eq=False)
class RouteView:
    """
    The routes, their order and the closures.

    :param arrays: the unfinished steps, route by route, and the order. The order has two rows
        of keys: the waiting step is held only when the awaited step below it is finished. None
        before the first change.
    :param cleared: the version at which a robot was last cleared.
    :param turn: the robot whose proposal goes first, until `turn_left` others have been refused.
    :param manual: the robots that are driven by hand, sorted.
    """

    version: int = 0
    time_ms: int = 0
    routes: Mapping[str, RobotRoute] = field(default_factory=dict)
    closures: Mapping[str, FloorClosure] = field(default_factory=dict)
    arrays: tuple[Ints, Ints] | None = None
    cleared: int = 0
    turn: str = ''
    turn_left: int = 0
    manual: tuple[str, ...] = ()

    def unlocated(self) -> tuple[str, ...]:
        """Return the robots that are driven by hand, and whose position is unknown."""
        return tuple(
            robot for robot in self.manual if robot not in self.routes or self.routes[robot].lost
        )

    def unconfirmed(self) -> tuple[str, ...]:
        """Return the robots that may be anywhere since a restore or recovery, sorted."""
        return tuple(sorted(robot for robot, route in self.routes.items() if route.unconfirmed))

    def waiting_for(self, robot: str) -> tuple[str, ...]:
        """Return the robots that keep a route from holding its next step."""
        route = self.routes[robot]
        if self.arrays is None:
            return ()
        _, (waiting, awaited) = self.arrays
        keys = awaited[waiting == route.key_of(route.held + 1)].tolist()
        names = {route.slot: name for name, route in self.routes.items()}
        return tuple(sorted(names[key // STRIDE] for key in keys))

    def is_awaited(self, robot: str) -> bool:
        """Return whether any step of another robot waits for a robot."""
        if self.arrays is None:
            return False
        _, (_, awaited) = self.arrays
        return bool((awaited // STRIDE == self.routes[robot].slot).any())


@value
class RoutesImage:
    """State image: the fields of a RouteView, sorted."""

    version: int
    time_ms: int
    routes: Annotated[tuple[RobotRoute, ...], Bounds(length_max=ROBOTS_MAX)]
    closures: Annotated[tuple[FloorClosure, ...], Bounds(length_max=CLOSURES_MAX)]
    order: Annotated[tuple[tuple[int, int], ...], Bounds(length_max=2**20)]
    cleared: int
    turn: str
    turn_left: int
    manual: Robots = ()
