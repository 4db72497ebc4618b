"""
One version of the route table. It never changes, so any thread can read it.

Step i of a route leads from point i - 1 to point i. One more step, of length 0 and never finished,
stands for the stay on the last point. The key of a step is `slot * STRIDE + i`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Annotated

import numpy as np

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.routes.protocol.geometry import Ints, Mask, closed_by
from swarm_consensus.features.routes.protocol.operations import (
    POINTS_MAX,
    FloorClosure,
    Robots,
    Spots,
)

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
    wanted_since: int = 0
    refusals: int = 0

    def steps(self) -> Ints:
        """Return the unfinished steps, one in each column."""
        points = np.array((*self.points[self.reached :], self.points[-1]), np.int64).T
        steps = np.empty((7, points.shape[1] - 1), np.int64)
        steps[KEY] = self.slot * STRIDE + np.arange(self.reached, len(self.points)) + 1
        steps[TIME] = (*self.times[self.reached + 1 :], self.times[-1])
        steps[CLEARANCE] = self.clearance
        steps[3:5], steps[5:] = points[:, :-1], points[:, 1:]
        return steps


@dataclass(frozen=True, eq=False)
class RouteView:
    """
    The routes, their order and the closures.

    :param steps: the unfinished steps of all routes, route after route.
    :param order: two rows of keys. The first step is held only when the second is finished.
    :param cleared: the version at which a robot was last cleared.
    :param turn: the robot whose proposal goes first, until `turn_left` others have been refused.
    """

    version: int = 0
    time_ms: int = 0
    routes: Mapping[str, RobotRoute] = field(default_factory=dict)
    closures: Mapping[str, FloorClosure] = field(default_factory=dict)
    steps: Ints = field(default_factory=lambda: np.empty((7, 0), np.int64))
    order: Ints = field(default_factory=lambda: np.empty((2, 0), np.int64))
    cleared: int = 0
    turn: str = ''
    turn_left: int = 0

    def all_waits(self) -> list[tuple[str, int, str, int]]:
        """Return (robot, step, other robot, the step that it must finish first) for all routes."""
        return self._named(self.order)

    def waits(self, robot: str) -> list[tuple[int, str, int]]:
        """Return (step, other robot, the step that it must finish first) for one route."""
        mine = self.order[0] // STRIDE == self.routes[robot].slot
        return [each[1:] for each in self._named(self.order[:, mine])]

    def waiting_for(self, robot: str) -> tuple[str, ...]:
        """Return the robots that keep a route from holding its next step."""
        route = self.routes[robot]
        mine = self.order[0] == route.slot * STRIDE + route.held + 1
        return tuple(sorted(each[2] for each in self._named(self.order[:, mine])))

    def closed_steps(self, segments: Ints, clearance: int) -> Mask:
        """Return which segments (rows) are closed."""
        closed = np.zeros(len(segments), bool)
        for closure in self.closures.values():
            closed |= closed_by(closure, segments, clearance)
        return closed

    def _named(self, order: Ints) -> list[tuple[str, int, str, int]]:
        names = {route.slot: name for name, route in self.routes.items()}
        return [
            (names[a // STRIDE], a % STRIDE, names[b // STRIDE], b % STRIDE)
            for a, b in zip(*order.tolist(), strict=True)
        ]
