"""
One version of the route table. It never changes, so any thread can read it.

Step i of a route leads from point i - 1 to point i. One more step, of length 0 and never finished,
stands for the stay on the last point. The key of a step is `slot * STRIDE + i`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.routes.protocol.operations import (
    CLOSURES_MAX,
    POINTS_MAX,
    ROBOTS_MAX,
    FloorClosure,
    Robots,
    Spots,
)

if TYPE_CHECKING:
    from swarm_consensus.features.routes.protocol.geometry import Ints

STRIDE = 2 * POINTS_MAX
# The rows of an array of steps.
KEY, TIME, CLEARANCE, SEGMENT = 0, 1, 2, slice(3, 7)


@value
class RobotRoute:
    """
    A robot's route. It may drive from the point `reached` to `held`, unless it has `conflicts`.

    :param id: the version of the table that introduced the route.
    :param times: estimated arrival at each point, in committed time.
    :param cut: the route was cut back to what it held, and must be planned again.
    :param refusals: proposals in a row that were refused because of newer routes.
    :param unconfirmed: the route is older than a restore or recovery; its robot may be anywhere.
    """

    robot: str
    slot: int
    id: int
    tag: int
    points: Spots
    times: Annotated[tuple[int, ...], Bounds(length_max=POINTS_MAX)]
    clearance: int
    horizon: int
    graph: str
    reported_ms: int
    reached: int = 0
    held: int = 0
    goal: int = 0
    work_ms: int = 0
    speed: int = 0
    paused: bool = False
    lost: bool = False
    cut: bool = False
    conflicts: Robots = ()
    wanted: Spots = ()
    refusals: int = 0
    unconfirmed: bool = False


@dataclass(frozen=True, eq=False)
class RouteView:
    """
    The routes, their order and the closures.

    :param arrays: the unfinished steps, route by route, and the order: two rows of keys, of which
        the first is held only when the second is finished. None before the first change.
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
        return tuple(x for x in self.manual if x not in self.routes or self.routes[x].lost)

    def all_waits(self) -> list[tuple[str, int, str, int]]:
        """Return (robot, step, other robot, the step that it must finish first) for all routes."""
        return self._named()

    def waiting_for(self, robot: str) -> tuple[str, ...]:
        """Return the robots that keep a route from holding its next step."""
        route = self.routes[robot]
        key = route.slot * STRIDE + route.held + 1
        return tuple(sorted(each[2] for each in self._named(key, key + 1)))

    def _named(self, first: int = 0, end: int = 2**62) -> list[tuple[str, int, str, int]]:
        if self.arrays is None:
            return []
        order, names = self.arrays[1], {route.slot: name for name, route in self.routes.items()}
        chosen = order.compress((first <= order[0]) & (order[0] < end), 1)
        return [
            (names[a // STRIDE], a % STRIDE, names[b // STRIDE], b % STRIDE)
            for a, b in zip(*chosen.tolist(), strict=True)
        ]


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
