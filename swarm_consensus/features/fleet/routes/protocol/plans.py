"""Queries to the planner, and its results."""

from __future__ import annotations

from enum import Enum

from swarm_consensus.core.base.geometry.types import Point, PointMm
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.routes.protocol.operations import POINTS_MAX, ProposeRoute


@value
class RouteQuery:
    """Ask for a route through `goal` to a parking spot."""

    robot: str
    # Without a goal, the robot only parks.
    goal: Point | None = None
    # The expected stay at the goal.
    work_s: float = 0.0
    # The robot's usual speed in m/s.
    speed: float = 0.5
    # The route begins with `keep` steps from the point `start` of the present route. By default,
    # these are all steps that the robot holds.
    start: int | None = None
    keep: int | None = None
    # These two are copied to the ProposeRoute.
    tag: int = 0
    last: bool = False
    # If this is set, the route must reach the goal that much earlier than the present one. The
    # result is otherwise STAY.
    gain_s: float = 0.0
    # The time since the view changed. The view's own time stands still while all robots wait.
    age_s: float = 0.0
    # The robots whose routes the new one may delay, beyond what they hold.
    passes: tuple[str, ...] = ()
    # Prefer a parking spot outside the corridors, however far it is.
    stays_long: bool = False


@value
class RoomQuery(RouteQuery):
    """
    Ask for a route to the nearest waypoint that is `room_mm` away from all other robots.

    The route comes no nearer to a robot than that, or than its start already is.
    """

    room_mm: int = 0


@value
class NearestSpotQuery(RouteQuery):
    """Ask for a route to the nearest parking spot that leaves doors and aisles clear."""


@value
class LookoutQuery(RouteQuery):
    """
    Ask for a route to park, if possible in sight of an obstacle that closes off `wanted_goal`.

    Without that point, the obstacle is one that closes off a location, and that no robot watches.
    """

    wanted_goal: Point | None = None


@value
class FoundRoute:
    """A route, and its proposal. It reaches its goal in `arrival_s`."""

    operation: ProposeRoute
    points: tuple[PointMm, ...]
    arrival_s: float


class NoRouteReason(Enum):
    """Why there is no route. UNREACHABLE, NO_ROOM and TOO_LONG make the goal fail."""

    UNREACHABLE = 'the map has no path to the goal'
    NO_ROOM = 'the robot has no room to turn round at the goal'
    TOO_LONG = f'the route needs more than {POINTS_MAX} waypoints; use an intermediate goal'
    CLOSED = 'the path is closed'
    BLOCKED = 'other robots block the path'
    GAVE_UP = 'the search reached its limit'
    STAY = 'there is no better place to park'


@value
class NoRoute:
    """A failed search, with the robots that stand in the way and the path that they block."""

    reason: NoRouteReason
    blockers: tuple[str, ...] = ()
    wanted: tuple[PointMm, ...] = ()
