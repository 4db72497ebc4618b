"""Chooses where the robots of the fast world start."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
import math
from random import Random

import numpy as np

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.features.fleet.site.graph.parking import SpotKind
from swarm_consensus.features.fleet.site.site import Site

# Robots start within this path of a location if they can, so that a short run shows deliveries.
NEAR_M = 20.0
# Two parking spots may be this much nearer than the spacing.
_ROUNDING_M = 0.001


def start_places(site: Site, robots: Sequence[str], random: Random) -> dict[str, Point]:
    """Return a random parking spot for as many robots as get one. The first robot needs none."""
    places: dict[str, Point] = {}
    # The largest robots choose first, so each later one keeps their spacing.
    taken: list[tuple[Point, float]] = []
    for sized in reversed(site.sizes()):
        waiting = [robot for robot in robots if site.for_robot(robot) is sized]
        for place in _candidates(sized, random) if waiting else ():
            if all(math.dist(place, other) > apart_m for other, apart_m in taken):
                places[waiting.pop(0)] = place
                taken.append((place, sized.graph.spacing - _ROUNDING_M))
            if not waiting:
                break
    if not places:
        roadmap = site.for_robot(robots[0]).roadmap
        points = [each.point for each in site.locations if roadmap.fits(each.point)]
        places[robots[0]] = points[0] if points else roadmap.point(0)
    return {robot: places[robot] for robot in robots if robot in places}


def _candidates(site: Site, random: Random) -> Iterator[Point]:
    """Yield the parking spots, the best first."""
    parking = site.parking
    roadmap = parking.roadmap
    goals = [each.point for each in site.usable_locations]
    paths_m = np.zeros(len(roadmap.graph.points))
    if goals:
        paths_m = np.min([roadmap.distances_to(goal) for goal in goals], axis=0)
    groups = [[spot for spot, of in parking.spots.items() if of is kind] for kind in SpotKind]
    near_groups = [[spot for spot in group if paths_m[spot] <= NEAR_M] for group in groups]
    for group in (*near_groups, *groups):
        yield from map(roadmap.point, random.sample(group, len(group)))
