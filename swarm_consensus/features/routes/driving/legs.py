"""Cuts a held path into legs that a path controller follows closely. Lengths are in m."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
import math

from swarm_consensus.core.geometry.types import Point, Pose

# Pure pursuit cuts a right angle by 0.14 m and a U by 0.27 m. So a leg ends where the path has
# turned by more than SHARP_RAD within BEND_M, or by more than LOOP_RAD in all.
SHARP_RAD, BEND_M, LOOP_RAD = 0.95, 0.7, 2.0
# The direction of a shorter step is ignored.
TINY_M = 0.1
SPACING_M = 0.1


def bearing(a: Sequence[float], b: Sequence[float]) -> float:
    """Return the direction from one point to another."""
    return math.atan2(b[1] - a[1], b[0] - a[0])


def angle(a: float, b: float) -> float:
    """Return the unsigned difference of two directions."""
    return abs(math.remainder(a - b, math.tau))


def leg_end(line: Sequence[Point]) -> int:
    """Return the index of the point at which the first leg of a path ends."""
    # The direction of each step, and the distance from the start to its end.
    steps: list[tuple[float, float]] = []
    start, way_m = 0, 0.0
    for index in range(1, len(line)):
        if (length := math.dist(line[start], line[index])) >= TINY_M:
            yaw = bearing(line[start], line[index])
            if any(
                angle(yaw, x) > (SHARP_RAD if way_m - m < BEND_M else LOOP_RAD) for x, m in steps
            ):
                return start
            start, way_m = index, way_m + length
            steps.append((yaw, way_m))
    return len(line) - 1


def ahead(leg: Sequence[Point], here: Point) -> list[Point]:
    """Return the part of a leg that is not driven yet; near its end, the straight way there."""
    if len(leg) == 1 or math.dist(here, leg[-1]) < BEND_M / 2:
        return [here, leg[-1]]
    nearest = []
    for index, (a, b) in enumerate(pairwise(leg), 1):
        dx, dy = b[0] - a[0], b[1] - a[1]
        share = ((here[0] - a[0]) * dx + (here[1] - a[1]) * dy) / (dx * dx + dy * dy or 1.0)
        point = _between(a, b, min(1.0, max(0.0, share)))
        nearest.append((math.dist(here, point), index, point))
    _, index, point = min(nearest)
    return [here if math.dist(point, leg[-1]) < TINY_M else point, *leg[index:]]


def point_at(line: Sequence[Point], way_m: float) -> Point:
    """Return the point at a distance along a path, or its end."""
    for a, b in pairwise(line):
        if (length := math.dist(a, b)) > way_m:
            return _between(a, b, way_m / length)
        way_m -= length
    return line[-1]


def dense(line: Sequence[Point], yaw: float) -> list[Pose]:
    """Return poses along a path, of which the last has the direction `yaw`."""
    poses: list[Pose] = []
    for a, b in pairwise(line):
        count, along = math.ceil(math.dist(a, b) / SPACING_M), bearing(a, b)
        poses += [(*_between(a, b, step / count), along) for step in range(count)]
    return [*poses, (*line[-1], yaw)]


def _between(a: Point, b: Point, share: float) -> Point:
    return a[0] + (b[0] - a[0]) * share, a[1] + (b[1] - a[1]) * share
