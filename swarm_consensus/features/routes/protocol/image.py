"""The state image of the route table, and the bounds that routes and closures must keep."""

from __future__ import annotations

from itertools import pairwise

import numpy as np

from swarm_consensus.core.base.images import ImageError
from swarm_consensus.features.routes.protocol import operations as ops
from swarm_consensus.features.routes.protocol.ordering import NO_ARRAYS, is_circular, steps_of
from swarm_consensus.features.routes.protocol.view import (
    KEY,
    STRIDE,
    RobotRoute,
    RoutesImage,
    RouteView,
)


def in_range(*points: ops.Spot) -> bool:
    """Return whether all coordinates are within their bound."""
    return all(abs(x) <= ops.COORDINATE_MAX >= abs(y) for x, y in points)


def is_valid(route: RobotRoute) -> bool:
    """Return whether a route keeps all bounds."""
    points = route.points
    return (
        0 <= route.reached <= route.held < len(points) == len(route.times) <= ops.POINTS_MAX
        and 0 <= route.goal < len(points)
        and 0 <= route.slot < ops.ROBOTS_MAX
        and 0 < route.clearance <= ops.CLEARANCE_MAX
        and all(0 <= n <= ops.DURATION_MAX for n in (route.horizon, route.work_ms, route.speed))
        and 0 <= min(route.times) <= max(route.times) < 2**62
        and in_range(*points)
        and all(abs(a[0] - b[0]) <= ops.STEP_MAX >= abs(a[1] - b[1]) for a, b in pairwise(points))
    )


def image_of(view: RouteView) -> RoutesImage:
    """Return the image of a table."""
    routes = tuple(view.routes[name] for name in sorted(view.routes))
    closures = tuple(view.closures[name] for name in sorted(view.closures))
    order = tuple(sorted(zip(*(view.arrays or NO_ARRAYS)[1].tolist(), strict=True)))
    rest = view.cleared, view.turn, view.turn_left, view.manual
    return RoutesImage(view.version, view.time_ms, routes, closures, order, *rest)


def view_of(image: RoutesImage) -> RouteView:
    """Return the table of an image, or raise ImageError."""
    routes = {route.robot: route for route in image.routes}
    closures = {closure.name: closure for closure in image.closures}
    if not len(routes) == len({route.slot for route in routes.values()}) == len(image.routes):
        raise ImageError('duplicate robot or slot in the route table')
    for name, route in routes.items():
        mutual = all(n in routes and name in routes[n].conflicts for n in route.conflicts)
        if not (is_valid(route) and route.id <= image.version and mutual):
            raise ImageError(f'the route of {name} is invalid')
    if len(closures) < len(image.closures) or not all(in_range(c.a, c.b) for c in image.closures):
        raise ImageError('duplicate or invalid closure in the route table')
    steps = np.concatenate([NO_ARRAYS[0], *map(steps_of, image.routes)], 1)
    order = np.array(image.order, np.int64).reshape(-1, 2).T.copy()
    held = [r.slot * STRIDE + n + 1 for r in image.routes for n in range(r.held)]
    stays = [r.slot * STRIDE + len(r.points) for r in image.routes]
    if (
        not np.isin(order, np.setdiff1d(steps[KEY], stays)).all()
        or np.isin(order[0], held).any()
        or is_circular(steps, order)
    ):
        raise ImageError('the order of the routes is invalid or circular')
    rest = image.cleared, image.turn, image.turn_left, image.manual
    return RouteView(image.version, image.time_ms, routes, closures, (steps, order), *rest)
