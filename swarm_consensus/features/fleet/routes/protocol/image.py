"""Converts the route table to its state image and back."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import numpy as np

from swarm_consensus.core.base.geometry.segments import Ints
from swarm_consensus.core.base.images import ImageError
from swarm_consensus.features.fleet.routes.protocol.operations import in_range
from swarm_consensus.features.fleet.routes.protocol.ordering import NO_ARRAYS, is_circular, steps_of
from swarm_consensus.features.fleet.routes.protocol.view import (
    KEY,
    RobotRoute,
    RoutesImage,
    RouteView,
)


def image_of(view: RouteView) -> RoutesImage:
    """Return the image of a table."""
    _, order = view.arrays or NO_ARRAYS
    return RoutesImage(
        version=view.version,
        time_ms=view.time_ms,
        routes=tuple(view.routes[name] for name in sorted(view.routes)),
        closures=tuple(view.closures[name] for name in sorted(view.closures)),
        order=tuple(sorted(zip(*order.tolist(), strict=True))),
        cleared=view.cleared,
        turn=view.turn,
        turn_left=view.turn_left,
        manual=view.manual,
    )


def view_of(image: RoutesImage) -> RouteView:
    """Return the table of an image, or raise ImageError."""
    routes = {route.robot: route for route in image.routes}
    slots = {route.slot for route in image.routes}
    if len(routes) < len(image.routes) or len(slots) < len(image.routes):
        raise ImageError('duplicate robot or slot in the route table')
    for name, route in routes.items():
        if not (route.keeps_bounds() and route.id <= image.version and _is_mutual(route, routes)):
            raise ImageError(f'the route of {name} is invalid')

    closures = {closure.name: closure for closure in image.closures}
    corners_in_range = all(in_range(closure.a, closure.b) for closure in image.closures)
    if len(closures) < len(image.closures) or not corners_in_range:
        raise ImageError('duplicate or invalid closure in the route table')

    no_steps, _ = NO_ARRAYS
    steps = np.concatenate([no_steps, *map(steps_of, image.routes)], axis=1)
    order = np.array(image.order, np.int64).reshape(-1, 2).T.copy()
    if not _is_valid_order(image.routes, steps, order):
        raise ImageError('the order of the routes is invalid or circular')
    return RouteView(
        version=image.version,
        time_ms=image.time_ms,
        routes=routes,
        closures=closures,
        arrays=(steps, order),
        cleared=image.cleared,
        turn=image.turn,
        turn_left=image.turn_left,
        manual=image.manual,
    )


def _is_mutual(route: RobotRoute, routes: Mapping[str, RobotRoute]) -> bool:
    """Return whether the other robot of each of a route's conflicts lists it too."""
    return all(name in routes and route.robot in routes[name].conflicts for name in route.conflicts)


def _is_valid_order(routes: Sequence[RobotRoute], steps: Ints, order: Ints) -> bool:
    """Return whether only steps that can end are ordered, no held one waits, and none circle."""
    held = [route.key_of(step) for route in routes for step in range(1, route.held + 1)]
    stays = [route.key_of(len(route.points)) for route in routes]
    finite_steps = np.setdiff1d(steps[KEY], stays)
    waiting, _ = order
    return (
        bool(np.isin(order, finite_steps).all())
        and not np.isin(waiting, held).any()
        and not is_circular(steps, order)
    )
