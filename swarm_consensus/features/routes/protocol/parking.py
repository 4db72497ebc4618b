"""Tests whether floor is free of other robots, and when a parked robot must make way."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
import math

import numpy as np

from swarm_consensus.core.geometry.types import PointMm
from swarm_consensus.features.routes.protocol.geometry import (
    Segment,
    box_pairs,
    closed_by,
    contacts,
    rows_of,
)
from swarm_consensus.features.routes.protocol.operations import STEP_MAX_MM
from swarm_consensus.features.routes.protocol.view import RobotRoute, RouteView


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
    step_rows = rows_of(step for _, step in steps)
    path_rows = rows_of(path)
    clearances_mm = np.array([max(route.clearance, clearance_mm) for route in owners])
    in_steps, in_path = box_pairs(step_rows, path_rows, int(clearances_mm.max()))
    close, _ = contacts(step_rows[in_steps].T, path_rows[in_path].T, clearances_mm[in_steps])
    return tuple(sorted({owners[index].robot for index in in_steps[close]}))


def can_claim(view: RouteView, robot: str, line: Segment, clearance_mm: int) -> bool:
    """Return whether a segment is neither closed nor held by another robot."""
    if closed_by(view.closures.values(), rows_of([line]), clearance_mm).any():
        return False
    others = [route for route in view.routes.values() if route.robot != robot]
    held = [(route, step) for route in others for step in wanted_steps(route.held_points)]
    return not owners_near(held, [line], clearance_mm)


def in_the_way(view: RouteView, robot: str) -> tuple[str, ...]:
    """Return the robots that want the floor on which a robot's route ends."""
    own = view.routes[robot]
    askers = [route for route in view.routes.values() if route.wanted and route is not own]
    wanted = [(route, step) for route in askers for step in wanted_steps(route.wanted)]
    return owners_near(wanted, [Segment.at(own.points[-1])], own.clearance)
