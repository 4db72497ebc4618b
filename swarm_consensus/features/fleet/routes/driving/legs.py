"""Cuts a held path into legs that a path controller follows closely. Lengths are in m."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
import math

from swarm_consensus.core.base.geometry.types import Point, Pose, bearing
from swarm_consensus.core.base.values import value

# Pure pursuit cuts a right angle by 0.14 m and a U by 0.27 m. So a leg ends where the path has
# turned by more than SHARP_RAD plus what an arc of RADIUS_M turns after its first chord, or by
# more than LOOP_RAD in all.
SHARP_RAD = 0.95
RADIUS_M = 0.55
CHORD_M = 0.25
LOOP_RAD = 2.0
# A controller begins to turn or to slow down about this far before a corner or an end.
BEND_M = 0.7
# The direction of a shorter step is ignored.
TINY_M = 0.1
# MPPI follows a path only if 20 poses lie within its horizon of 2.8 s. So the poses are as far
# apart as the robot drives in SPACING_S, within these limits.
SPACING_S = 0.1
SPACING_MIN_M = 0.01
SPACING_MAX_M = 0.05


@value
class _Step:
    """A straight part of a path: its direction, and the length of the path up to its end."""

    yaw: float
    end_m: float


def angle(a: float, b: float) -> float:
    """Return the unsigned difference of two directions."""
    return abs(math.remainder(a - b, math.tau))


def leg_end(line: Sequence[Point]) -> int:
    """Return the index of the point at which the first leg of a path ends."""
    steps: list[_Step] = []
    start = 0
    way_m = 0.0
    for index in range(1, len(line)):
        length_m = math.dist(line[start], line[index])
        if length_m < TINY_M:
            continue
        yaw = bearing(line[start], line[index])
        for earlier in steps:
            arc_rad = max(0.0, way_m - earlier.end_m - CHORD_M) / RADIUS_M
            turn_max_rad = min(SHARP_RAD + arc_rad, LOOP_RAD)
            if angle(yaw, earlier.yaw) > turn_max_rad:
                return start
        start = index
        way_m += length_m
        steps.append(_Step(yaw, way_m))
    return len(line) - 1


def ahead(leg: Sequence[Point], here: Point) -> list[Point]:
    """Return the part of a leg that is not driven yet; near its end, the straight way there."""
    end = leg[-1]
    if len(leg) == 1 or math.dist(here, end) < BEND_M / 2:
        return [here, end]
    nearest = [_nearest_on_step(a, b, here) for a, b in pairwise(leg)]
    gaps_m = [math.dist(here, point) for point in nearest]
    step = gaps_m.index(min(gaps_m))
    start = here if math.dist(nearest[step], end) < TINY_M else nearest[step]
    return [start, *leg[step + 1 :]]


def point_at(line: Sequence[Point], way_m: float) -> Point:
    """Return the point at a distance along a path, or its end."""
    for a, b in pairwise(line):
        length_m = math.dist(a, b)
        if length_m > way_m:
            return _between(a, b, way_m / length_m)
        way_m -= length_m
    return line[-1]


def spacing_m(speed_mps: float) -> float:
    """Return the largest distance between two poses of a path for a robot's controller."""
    return min(SPACING_MAX_M, max(SPACING_MIN_M, SPACING_S * speed_mps))


def dense(line: Sequence[Point], yaw: float, speed_mps: float) -> list[Pose]:
    """Return poses along a path, of which the last has the direction `yaw`."""
    poses: list[Pose] = []
    for a, b in pairwise(line):
        count = math.ceil(math.dist(a, b) / spacing_m(speed_mps))
        along = bearing(a, b)
        poses += [(*_between(a, b, step / count), along) for step in range(count)]
    return [*poses, (*line[-1], yaw)]


def _nearest_on_step(a: Point, b: Point, point: Point) -> Point:
    """Return the point between `a` and `b` that is nearest to `point`."""
    ax, ay = a
    bx, by = b
    x, y = point
    dx = bx - ax
    dy = by - ay
    share = ((x - ax) * dx + (y - ay) * dy) / (dx * dx + dy * dy or 1.0)
    return _between(a, b, min(1.0, max(0.0, share)))


def _between(a: Point, b: Point, share: float) -> Point:
    ax, ay = a
    bx, by = b
    return ax + (bx - ax) * share, ay + (by - ay) * share
