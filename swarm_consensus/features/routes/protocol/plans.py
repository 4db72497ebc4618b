"""Queries to the planner, and its results."""

from __future__ import annotations

from enum import Enum

from swarm_consensus.core.base.values import value
from swarm_consensus.features.routes.protocol.operations import POINTS_MAX, ProposeRoute


@value
class RouteQuery:
    """
    Ask for a route through `goal`, in m, to a parking spot. Without a goal, the robot only parks.

    The route begins with `keep` steps from the point `start` of the present route. By default,
    these are all steps that the robot holds. With `gain_s`, the route must reach the goal that
    much earlier than the present one; the result is otherwise STAY.
    """

    robot: str
    goal: tuple[float, float] | None = None
    work_s: float = 0.0
    speed: float = 0.5
    start: int | None = None
    keep: int | None = None
    tag: int = 0
    last: bool = False
    gain_s: float = 0.0
    age_s: float = 0.0  # Since the view changed; its time stands still while all robots wait.
    passes: tuple[str, ...] = ()  # The robots whose routes it may delay, beyond what they hold.
    stays_long: bool = False  # Prefer a parking spot outside the corridors, however far.


@value
class FoundRoute:
    """A route in mm. It reaches its goal in `arrival_s`."""

    operation: ProposeRoute
    points: tuple[tuple[int, int], ...]
    arrival_s: float


class NoRouteReason(Enum):
    """Why there is no route. UNREACHABLE and TOO_LONG make the goal fail."""

    UNREACHABLE = 'the map has no path to the goal'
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
    wanted: tuple[tuple[int, int], ...] = ()
