"""Tests whether floor is free of other robots, and when a parked robot must make way."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
import math

import numpy as np

from swarm_consensus.core.base.geometry.segments import Segment, close_pairs, rows_of
from swarm_consensus.core.base.geometry.types import PointMm
from swarm_consensus.features.fleet.routes.protocol.agent_tracker import nearest
from swarm_consensus.features.fleet.routes.protocol.closures import closed_by
from swarm_consensus.features.fleet.routes.protocol.operations import STEP_MAX_MM
from swarm_consensus.features.fleet.routes.protocol.view import RobotRoute, RouteView


def wanted_steps(points: Sequence[PointMm]) -> list[Segment]:
    """
    Return the segments of a path, beginning with one of length 0 on its first point.

    The table does not bound the steps of a wanted path. Only the end of a step counts if it is too
    long for the geometry.
    """
    return [
        Segment.between(start, end) if math.dist(start, end) <= STEP_MAX_MM else Segment.at(end)
        for start, end in pairwise((*points[:1], *points))
    ]


def owners_near(
    steps: Sequence[tuple[RobotRoute, Segment]], path: Sequence[Segment], clearance_mm: int
) -> tuple[str, ...]:
    """Return the robots that have a step which excludes a path; each step comes with its route."""
    if not steps:
        return ()
    owners = [route for route, _ in steps]
    clearances_mm = np.array([max(route.clearance, clearance_mm) for route in owners])
    _, close = close_pairs(rows_of(path), rows_of(step for _, step in steps), clearances_mm)
    return tuple(sorted({owners[index].robot for index in close}))


def can_claim(view: RouteView, robot: str, line: Segment, clearance_mm: int) -> bool:
    """Return whether a segment is neither closed nor held by another robot."""
    if closed_by(view.closures.values(), rows_of([line]), clearance_mm).any():
        return False
    others = [route for route in view.routes.values() if route.robot != robot]
    held = [(route, step) for route in others for step in wanted_steps(route.held_points)]
    return not owners_near(held, [line], clearance_mm)


def gaps_mm(view: RouteView, robot: str, points: Sequence[PointMm]) -> dict[str, int]:
    """
    Return the distance from a point or a short line to the held floor of each other robot.

    Robots that are driven by hand only pass by, and do not count.
    """
    gaps = {}
    for name, route in view.routes.items():
        if name != robot and name not in view.manual:
            held = route.held_points
            to_held_mm = (math.dist(each, nearest(each, held)) for each in points)
            to_points_mm = (math.dist(each, nearest(each, points)) for each in held)
            # `nearest` rounds to whole mm.
            gaps[name] = int(min(*to_held_mm, *to_points_mm)) - 1
    return gaps


def outline(path: Sequence[PointMm], width_mm: int) -> tuple[PointMm, ...]:
    """Return a path that goes around the end of another one, and along both of its sides."""
    left = []
    right = []
    for index, (x, y) in enumerate(path):
        before_x, before_y = path[max(0, index - 1)]
        after_x, after_y = path[min(len(path) - 1, index + 1)]
        direction = math.atan2(after_y - before_y, after_x - before_x)
        left_x = round(-width_mm * math.sin(direction))
        left_y = round(width_mm * math.cos(direction))
        left.append((x + left_x, y + left_y))
        right.append((x - left_x, y - left_y))
    end_x, end_y = path[-1]
    corners = (1, 1), (-1, 1), (-1, -1), (1, -1), (1, 1)
    square = [(end_x + dx * width_mm, end_y + dy * width_mm) for dx, dy in corners]
    return *square, *reversed(left), *right


def in_the_way(view: RouteView, robot: str) -> tuple[str, ...]:
    """Return the robots that want the floor on which a robot's route ends."""
    own = view.routes[robot]
    askers = [route for route in view.routes.values() if route.wanted and route is not own]
    wanted = [(route, step) for route in askers for step in wanted_steps(route.wanted)]
    return owners_near(wanted, [Segment.at(own.points[-1])], own.clearance)


def waiting_behind(view: RouteView, robot: str) -> tuple[str, ...]:
    """Return the robots that stand until a robot moves on."""
    if robot not in view.routes:
        return ()
    waiting = set(in_the_way(view, robot))
    if view.is_awaited(robot):
        standing = [name for name, route in view.routes.items() if route.reached == route.held]
        waiting.update(name for name in standing if robot in view.waiting_for(name))
    return tuple(sorted(waiting))
