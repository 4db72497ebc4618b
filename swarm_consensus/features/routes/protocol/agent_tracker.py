"""Derives a robot's progress along its route from its pose. Lengths are in millimetres."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
import math

from swarm_consensus.features.routes.protocol.operations import Spot


def project(at: Spot, a: Spot, b: Spot) -> tuple[float, Spot]:
    """Return the distance from a point to a segment, and the nearest point of the segment."""
    dx, dy = b[0] - a[0], b[1] - a[1]
    share = ((at[0] - a[0]) * dx + (at[1] - a[1]) * dy) / (dx * dx + dy * dy or 1)
    share = min(1.0, max(0.0, share))
    near = round(a[0] + share * dx), round(a[1] + share * dy)
    return math.dist(at, near), near


def nearest(at: Spot, points: Sequence[Spot]) -> Spot:
    """Return the point of a path that is nearest to a point."""
    return min(project(at, a, b) for a, b in pairwise([points[0], *points]))[1]


class PathTracker:
    """
    The part of a route that was given to the driver: the points from `reached` to `offered`.

    That part never doubles back, so a pose identifies one position on it.
    """

    def __init__(
        self, points: Sequence[Spot], tolerance: float, reached: int, offered: int
    ) -> None:
        self.points, self._tolerance = points, tolerance
        self.reached, self.offered = reached, offered

    def follow(self, at: Spot) -> bool:
        """Advance to a pose, and return whether it is within the tolerance of the path."""
        points, first = self.points, self.reached
        gap, reached = math.dist(at, points[first]), first
        for index in range(first, self.offered):
            distance = project(at, points[index], points[index + 1])[0]
            if distance < gap:
                gap, reached = distance, index
        if gap > self._tolerance:
            return False
        while reached < self.offered and math.dist(at, points[reached + 1]) <= self._tolerance / 2:
            reached += 1
        self.reached = reached
        return True

    def extend(self, limit: int) -> None:
        """Offer the steps up to a point, but none that comes back to floor still to be passed."""
        while self.offered < limit and not self._returns(self.offered):
            self.offered += 1

    def _returns(self, index: int) -> bool:
        if index == self.reached:
            return False
        before, a, b = self.points[index - 1 : index + 2]
        ux, uy, vx, vy = a[0] - before[0], a[1] - before[1], b[0] - a[0], b[1] - a[1]
        if ux * vx + uy * vy < -0.75 * math.hypot(ux, uy) * math.hypot(vx, vy):
            return True
        # Only the steps before the last bend can be near without being the way here.
        near, driven = 2 * self._tolerance, 0.0
        for q, p in pairwise(self.points[self.reached : index + 1][::-1]):
            if driven > near and (_crosses(a, b, p, q) or _gap(a, b, p, q) < near):
                return True
            driven += math.dist(p, q)
        return False


def _gap(a: Spot, b: Spot, p: Spot, q: Spot) -> float:
    return min(project(b, p, q)[0], project(p, a, b)[0])


def _crosses(a: Spot, b: Spot, p: Spot, q: Spot) -> bool:
    def side(u: Spot, v: Spot, w: Spot) -> int:
        return (v[0] - u[0]) * (w[1] - u[1]) - (v[1] - u[1]) * (w[0] - u[0])

    return side(a, b, p) * side(a, b, q) < 0 and side(p, q, a) * side(p, q, b) < 0
