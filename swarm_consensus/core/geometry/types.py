"""
Points and poses. They are plain tuples, so that `math.dist`, numpy and users' code take them.

Unpack one to name its parts: `x_m, y_m, yaw = pose`.
"""

from __future__ import annotations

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


def point_to_mm(point: Point) -> PointMm:
    """Return a finite point in whole mm."""
    x_m, y_m = point
    return to_mm(x_m), to_mm(y_m)


def point_to_metres(point: PointMm) -> Point:
    """Return a point in m."""
    x_mm, y_mm = point
    return to_metres(x_mm), to_metres(y_mm)
