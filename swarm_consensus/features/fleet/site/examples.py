"""Chooses the example locations of `swarm init`."""

from __future__ import annotations

from itertools import pairwise

import numpy as np

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap

# The path between the two locations is about this long, so that a transport takes under a minute.
_PATH_M = 8.0
# Robots can pass each other at a location that is this many spacings from the walls.
_ROOMY_SPACINGS = 1.5
# Robots at two locations block each other unless the path between them has this many spacings.
_APART_SPACINGS = 2.0
# Two robots get past each other by themselves where a path is this many radii from the walls.
_PASSING_RADII = 3.0
# This many waypoints are tried as the second location.
_CANDIDATES = 100


def example_points(roadmap: Roadmap) -> tuple[Point, ...]:
    """Return up to two roomy points in the largest region, which are valid as locations."""
    room_max_m = _ROOMY_SPACINGS * roadmap.graph.spacing
    regions = roadmap.regions
    points: dict[int, Point] = {}
    for waypoint in np.flatnonzero(regions == np.bincount(regions).argmax()).tolist():
        x_m, y_m = roadmap.point(waypoint)
        point = round(x_m, 2), round(y_m, 2)
        if roadmap.fits(point):
            points[waypoint] = point
    rooms = {x: roadmap.floor.clearance(at, room_max_m) / room_max_m for x, at in points.items()}
    roomiest_first = sorted(points, key=lambda waypoint: -rooms[waypoint])
    first = next((points[x] for x in roomiest_first if roadmap.reaches(points[x])), None)
    if first is None:
        return ()
    paths_m = roadmap.distances_to(first)
    others = [x for x in points if points[x] != first and paths_m[x] < np.inf]
    apart = [x for x in others if paths_m[x] >= _APART_SPACINGS * roadmap.graph.spacing]
    near = sorted(apart or others, key=lambda x: abs(paths_m[x] - _PATH_M))[:_CANDIDATES]
    near = [x for x in near if _is_joined(roadmap, first, points[x])]

    def score(waypoint: int) -> float:
        off_share = abs(paths_m[waypoint] - _PATH_M) / _PATH_M
        room_radii = _room_m(roadmap, first, points[waypoint]) / roadmap.radius
        return float(rooms[waypoint] + room_radii - off_share)

    return (first, points[max(near, key=score)]) if near else (first,)


def is_single_lane(roadmap: Roadmap, points: tuple[Point, ...]) -> bool:
    """Return whether two robots that meet between the example locations may block each other."""
    return len(points) == 2 and _room_m(roadmap, *points) < _PASSING_RADII * roadmap.radius


def _is_joined(roadmap: Roadmap, a: Point, b: Point) -> bool:
    return roadmap.distance(a, b) + roadmap.distance(b, a) < np.inf


def _room_m(roadmap: Roadmap, start: Point, end: Point) -> float:
    """Return the least distance of a path from the walls, up to what two robots need to pass."""
    steps = pairwise(roadmap.path(start, end) or ())
    return min(roadmap.floor.clearance_along(*x, _PASSING_RADII * roadmap.radius) for x in steps)
