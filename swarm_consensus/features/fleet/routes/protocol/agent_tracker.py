"""Derives a robot's progress along its route from its position. Lengths are in millimetres."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
import math

from swarm_consensus.core.base.geometry.types import PointMm

# A step doubles back if the cosine of its turn is less: the turn is sharper than 139 degrees.
_TURN_BACK_COSINE = -0.75


def project(at: PointMm, start: PointMm, end: PointMm) -> PointMm:
    """Return the point of a segment that is nearest to a point."""
    x, y = at
    start_x, start_y = start
    dx, dy = _vector(start, end)
    length_squared = dx * dx + dy * dy
    if length_squared == 0:
        return round(start_x), round(start_y)
    share = ((x - start_x) * dx + (y - start_y) * dy) / length_squared
    share = min(1.0, max(0.0, share))
    return round(start_x + share * dx), round(start_y + share * dy)


def nearest(at: PointMm, points: Sequence[PointMm]) -> PointMm:
    """Return the point of a path that is nearest to a point. The path may be a single point."""
    projections = (project(at, start, end) for start, end in pairwise([points[0], *points]))
    return min(projections, key=lambda point: (math.dist(at, point), point))


class PathTracker:
    """
    The part of a route that the driver has: the points from `reached` to `offered`.

    That part never doubles back, so a position identifies one place on it.
    """

    def __init__(
        self, points: Sequence[PointMm], tolerance_mm: float, reached: int, offered: int
    ) -> None:
        self.points = points
        self._tolerance_mm = tolerance_mm
        # The index of the last point that the robot has passed. It never decreases.
        self.reached = reached
        # The index of the last point that the driver may have; reached <= offered. Only
        # `PathShortening` decreases it.
        self.offered = offered

    def follow(self, at: PointMm) -> bool:
        """Advance to a position, and return whether it is within the tolerance of the path."""
        points = self.points
        reached = self.reached
        gap_mm = math.dist(at, points[reached])
        for index in range(self.reached, self.offered):
            distance_mm = _distance_to_step(at, points[index], points[index + 1])
            if distance_mm < gap_mm:
                gap_mm = distance_mm
                reached = index
        if gap_mm > self._tolerance_mm:
            return False
        while reached < self.offered and self.is_at(at, reached + 1):
            reached += 1
        self.reached = reached
        return True

    def is_at(self, at: PointMm, index: int) -> bool:
        """Return whether a position has reached a point."""
        return math.dist(at, self.points[index]) <= self._tolerance_mm / 2

    def extend(self, limit: int) -> None:
        """Offer the steps up to a point, but none that comes back to floor still to be passed."""
        while self.offered < limit and not self._doubles_back(self.offered):
            self.offered += 1

    def _doubles_back(self, index: int) -> bool:
        """Return whether the step from a point comes back to the path before that point."""
        if index == self.reached:
            return False
        before, start, end = self.points[index - 1 : index + 2]
        if _turns_back(before, start, end):
            return True
        # The path directly behind the step is always near it, so the comparison skips that part.
        near_mm = 2 * self._tolerance_mm
        behind_mm = 0.0
        for old_end, old_start in pairwise(reversed(self.points[self.reached : index + 1])):
            if behind_mm > near_mm and (
                _cross(start, end, old_start, old_end)
                or _distance_to_step(end, old_start, old_end) < near_mm
                or _distance_to_step(old_start, start, end) < near_mm
            ):
                return True
            behind_mm += math.dist(old_start, old_end)
        return False


def _vector(start: PointMm, end: PointMm) -> PointMm:
    start_x, start_y = start
    end_x, end_y = end
    return end_x - start_x, end_y - start_y


def _distance_to_step(at: PointMm, start: PointMm, end: PointMm) -> float:
    return math.dist(at, project(at, start, end))


def _turns_back(before: PointMm, corner: PointMm, after: PointMm) -> bool:
    in_x, in_y = _vector(before, corner)
    out_x, out_y = _vector(corner, after)
    dot_product = in_x * out_x + in_y * out_y
    return dot_product < _TURN_BACK_COSINE * math.hypot(in_x, in_y) * math.hypot(out_x, out_y)


def _side(start: PointMm, end: PointMm, point: PointMm) -> int:
    """Return a number that is positive left of a line, negative right of it, and 0 on it."""
    dx, dy = _vector(start, end)
    x, y = _vector(start, point)
    return dx * y - dy * x


def _cross(a: PointMm, b: PointMm, p: PointMm, q: PointMm) -> bool:
    """Return whether the segments from a to b and from p to q cross."""
    return _side(a, b, p) * _side(a, b, q) < 0 and _side(p, q, a) * _side(p, q, b) < 0
