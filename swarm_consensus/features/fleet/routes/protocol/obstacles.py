"""
Closes the floor that an obstacle takes, for as long as it seems to stay.

The closure is an area with an end, and the robot that found it is in `by`. It lasts as long again
as the obstacle has already stayed, so each further try doubles its time. The table forgets a
closure that has ended, so each robot remembers them for itself.

A robot that sees the obstacle keeps the closure from ending, but only up to CLOSED_MAX_MS in all:
what it sees may be a part that never was in the way, such as a shelf that the map lacks.
"""

from __future__ import annotations

from dataclasses import dataclass

from swarm_consensus.core.base.geometry.types import PointMm
from swarm_consensus.core.base.units import MINUTE_S, MS_PER_S
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.view import RouteView

# The limits of the time for which floor stays closed after an obstacle has stopped a robot.
CLOSED_MIN_MS = 30_000
CLOSED_MAX_MS = 10 * MINUTE_S * MS_PER_S
# Floor stays closed this long after a robot has seen the obstacle, ahead or as it passed.
SEEN_MS = 16_000
# An obstacle that no robot finds again within this time after its closure is forgotten.
REMEMBERED_MS = CLOSED_MAX_MS
# Obstacles leave half of the table's areas to the operators.
OBSTACLES_MAX = ops.CLOSURES_MAX // 4
REASON = 'an obstacle stands there'


@dataclass(slots=True)
class _Stay:
    """A closure of an obstacle. The times are committed ones."""

    closure: ops.FloorClosure
    # When the obstacle was first seen, and when this closure began.
    since_ms: int
    closed_ms: int


def is_obstacle(closure: ops.FloorClosure) -> bool:
    """Return whether a closure is the area of an obstacle."""
    return bool(closure.area and closure.by and closure.until_ms)


def obstacles_in(view: RouteView) -> list[ops.FloorClosure]:
    """Return the closures of obstacles."""
    return [each for each in view.closures.values() if is_obstacle(each)]


def centre_of(closure: ops.FloorClosure) -> PointMm:
    """Return the centre of a closed area or edge."""
    a_x, a_y = closure.a
    b_x, b_y = closure.b
    return (a_x + b_x) // 2, (a_y + b_y) // 2


def axis_gaps_mm(closure: ops.FloorClosure, point: PointMm) -> list[int]:
    """Return the distances of a point from a closed area along x and along y."""
    return box_gaps_mm(closure.a, closure.b, point)


def box_gaps_mm(corner: PointMm, opposite: PointMm, point: PointMm) -> list[int]:
    """Return the same for a box between two corners."""
    spans = zip(corner, opposite, point, strict=True)
    return [max(0, min(a, b) - at, at - max(a, b)) for a, b, at in spans]


class ObstacleMemory:
    """How long each obstacle has stayed, as one robot has seen it in the table."""

    def __init__(self, robot: str) -> None:
        self._robot = robot
        # By the name of the closure.
        self._stays: dict[str, _Stay] = {}

    def observe(self, view: RouteView) -> None:
        """Take a version of the table."""
        for name, stay in list(self._stays.items()):
            ended_ms = view.time_ms - stay.closure.until_ms
            # A closure that is removed before its end was seen free, or reopened by a person.
            if name not in view.closures and not 0 <= ended_ms < REMEMBERED_MS:
                del self._stays[name]
        for closure in obstacles_in(view):
            known = self._stays.get(closure.name)
            if known is not None and view.time_ms < known.closure.until_ms:
                known.closure = closure
            else:
                since_ms = self._since_ms(closure, view)
                self._stays[closure.name] = _Stay(closure, since_ms, closed_ms=view.time_ms)

    def close(
        self, view: RouteView, low: PointMm, high: PointMm, least_ms: int = CLOSED_MIN_MS
    ) -> ops.CloseFloor | None:
        """Return the operation for an obstacle between two corners; None if there are too many."""
        if len(obstacles_in(view)) >= OBSTACLES_MAX:
            return None
        name = ops.OBSTACLE_PREFIX + '{}_{}_{}_{}'.format(*low, *high)
        closure = ops.FloorClosure(name, low, high, area=True, by=self._robot, reason=REASON)
        stayed_ms = view.time_ms - self._since_ms(closure, view)
        return ops.CloseFloor(closure, min(CLOSED_MAX_MS, least_ms + stayed_ms))

    def prolong(self, view: RouteView, closure: ops.FloorClosure) -> ops.CloseFloor | None:
        """Return the operation for an obstacle that is seen again; None if it is not due yet."""
        self.observe(view)
        allowed_ms = self._stays[closure.name].closed_ms + CLOSED_MAX_MS - view.time_ms
        duration_ms = min(SEEN_MS, allowed_ms)
        if closure.until_ms - view.time_ms >= duration_ms / 2:
            return None
        return ops.CloseFloor(closure, duration_ms)

    def _since_ms(self, closure: ops.FloorClosure, view: RouteView) -> int:
        """Return when an obstacle was first seen on the floor of a closure."""
        same = [each for each in self._stays.values() if overlap(each.closure, closure)]
        return min((each.since_ms for each in same), default=view.time_ms)


def overlap(one: ops.FloorClosure, other: ops.FloorClosure) -> bool:
    """Return whether two closed areas have a point in common."""
    spans = zip(one.a, one.b, other.a, other.b, strict=True)
    return all(min(a, b) <= max(c, d) and min(c, d) <= max(a, b) for a, b, c, d in spans)
