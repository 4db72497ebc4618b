"""
Points and poses. They are plain tuples, so that `math.dist`, numpy and users' code take them.

Unpack one to name its parts: `x_m, y_m, yaw = pose`.
"""

from __future__ import annotations

import math
from typing import NamedTuple

from swarm_consensus.core.base.units import to_metres, to_mm

# x and y on the floor, in m.
Point = tuple[float, float]
# x and y in whole mm. Replicas compute with these, because their results must be equal.
PointMm = tuple[int, int]
# x, y and z, in m.
Point3 = tuple[float, float, float]
# The x, y and z of a direction, a size or a velocity.
Vector = tuple[float, float, float]
# x and y in m, and the yaw in rad.
Pose = tuple[float, float, float]


class FloorRectangle(NamedTuple):
    """A rectangle along the axes of the map, by two opposite corners."""

    x_a: float
    y_a: float
    x_b: float
    y_b: float

    def distance_m(self, point: Point) -> float:
        """Return the distance to a point; 0 if it is inside."""
        x_m, y_m = point
        dx_m = max(min(self.x_a, self.x_b) - x_m, 0.0, x_m - max(self.x_a, self.x_b))
        dy_m = max(min(self.y_a, self.y_b) - y_m, 0.0, y_m - max(self.y_a, self.y_b))
        return math.hypot(dx_m, dy_m)


def bearing(start: Point, end: Point) -> float:
    """Return the direction from one point to another."""
    start_x, start_y = start
    end_x, end_y = end
    return math.atan2(end_y - start_y, end_x - start_x)


def point_to_mm(point: Point) -> PointMm:
    """Return a finite point in whole mm."""
    x_m, y_m = point
    return to_mm(x_m), to_mm(y_m)


def point_to_metres(point: PointMm) -> Point:
    """Return a point in m."""
    x_mm, y_mm = point
    return to_metres(x_mm), to_metres(y_mm)
