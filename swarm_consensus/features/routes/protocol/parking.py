"""Where robots may park, and when they must make way."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
import math

import numpy as np

from swarm_consensus.features.routes.protocol.geometry import box_pairs, closed_by, contacts
from swarm_consensus.features.routes.protocol.operations import STEP_MAX, Spot
from swarm_consensus.features.routes.protocol.view import RobotRoute, RouteView

Segment = tuple[int, int, int, int]


def wanted_steps(points: Sequence[Spot]) -> list[Segment]:
    """Return the segments of a wanted path."""
    steps = pairwise((*points[:1], *points))
    return [(*a, *b) if math.dist(a, b) <= STEP_MAX else (*b, *b) for a, b in steps]


def owners_near(
    steps: Sequence[tuple[RobotRoute, Segment]], path: Sequence[Segment], clearance: int
) -> tuple[str, ...]:
    """Return the robots that have a step which excludes a path."""
    if not steps:
        return ()
    a, b = np.array([step for _, step in steps]), np.array(path)
    sizes = np.array([max(route.clearance, clearance) for route, _ in steps])
    i, k = box_pairs(a, b, int(sizes.max()))
    return tuple(
        sorted({steps[each][0].robot for each in i[contacts(a[i].T, b[k].T, sizes[i])[0]]})
    )


def can_claim(view: RouteView, robot: str, line: Segment, clearance: int) -> bool:
    """Return whether a segment is neither closed nor held by another robot."""
    others = [each for each in view.routes.values() if each.robot != robot]
    held = [(r, step) for r in others for step in wanted_steps(r.points[r.reached : r.held + 1])]
    closed = closed_by(view.closures.values(), np.array([line]), clearance)[0]
    return not (closed or owners_near(held, [line], clearance))


def in_the_way(view: RouteView, robot: str) -> tuple[str, ...]:
    """Return the robots that want the floor on which a robot's route ends."""
    own, asking = view.routes[robot], [each for each in view.routes.values() if each.wanted]
    steps = [(r, step) for r in asking if r is not own for step in wanted_steps(r.wanted)]
    return owners_near(steps, [own.points[-1] * 2], own.clearance)
