"""Where robots may park, and when they must make way."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import pairwise
import math

import numpy as np

from swarm_consensus.features.routes.protocol.geometry import close_pairs
from swarm_consensus.features.routes.protocol.operations import STEP_MAX, Spot
from swarm_consensus.features.routes.protocol.view import RouteView
from swarm_consensus.features.site.graph.roadmap import Roadmap


def site_capacity(roadmap: Roadmap, keep_free: Iterable[tuple[float, float]] = ()) -> int:
    """Return how many robots can park at once while all locations remain reachable."""
    return len(roadmap.parking_spots(keep_free, corridors=True))


def wanted_steps(points: Sequence[Spot]) -> list[tuple[int, int, int, int]]:
    """Return the segments of a wanted path."""
    steps = pairwise((*points[:1], *points))
    return [(*a, *b) if math.dist(a, b) <= STEP_MAX else (*b, *b) for a, b in steps]


def in_the_way(view: RouteView, robot: str) -> tuple[str, ...]:
    """Return the robots that want the floor on which a robot's route ends."""
    own = view.routes[robot]
    steps = [
        (name, step)
        for name, route in view.routes.items()
        if route.wanted and name != robot
        for step in wanted_steps(route.wanted)
    ]
    if not steps:
        return ()
    end, paths = np.array([own.points[-1] * 2]), np.array([step for _, step in steps])
    return tuple(sorted({steps[each][0] for each in close_pairs(end, paths, own.clearance)[1]}))
