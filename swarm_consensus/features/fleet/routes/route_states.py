"""The state of each route in the table, and the robots for which it waits."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.routes.protocol.parking import owners_near, wanted_steps
from swarm_consensus.features.fleet.routes.protocol.view import RobotRoute, RouteView


@value
class ObservedRoute:
    """A route with its state, as in RouteState."""

    route: RobotRoute
    state: str
    waits_for: tuple[str, ...] = ()


def observe_routes(view: RouteView) -> list[ObservedRoute]:
    """Return the states of all routes, sorted by robot."""
    return [observe_route(view, view.routes[robot]) for robot in sorted(view.routes)]


def observe_route(view: RouteView, route: RobotRoute) -> ObservedRoute:
    """Return the state of one route."""
    if route.lost:
        return ObservedRoute(route, 'lost')
    if route.robot in view.manual:
        return ObservedRoute(route, 'manual')
    if route.conflicts:
        # A robot that is driven by hand only passes by, so that conflict is no fault.
        passing = set(route.conflicts) <= set(view.manual)
        return ObservedRoute(route, 'waiting' if passing else 'conflict', route.conflicts)
    if unlocated := view.unlocated():
        return ObservedRoute(route, 'waiting', unlocated)
    if route.is_at_goal:
        return ObservedRoute(route, 'at_goal')
    if route.reached < route.held:
        return ObservedRoute(route, 'driving')
    others = tuple(sorted({*view.waiting_for(route.robot), *_blockers(view, route)}))
    return ObservedRoute(route, 'waiting' if others or route.wanted else 'idle', others)


def _blockers(view: RouteView, route: RobotRoute) -> tuple[str, ...]:
    """Return the robots whose routes end on the path that a robot without a route wants."""
    if not route.wanted:
        return ()
    steps = [
        (other, step)
        for other in view.routes.values()
        if other is not route and other.held == len(other.points) - 1
        for step in wanted_steps(other.held_points)
    ]
    return owners_near(steps, wanted_steps(route.wanted), route.clearance)
