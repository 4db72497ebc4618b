"""Tests a robot's footprint against the walls."""

from __future__ import annotations

from collections.abc import Sequence
import math

import numpy as np
from numpy.typing import NDArray
from scipy.spatial import ConvexHull

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.site.shape import RobotShape

# The graph keeps this gap between a footprint and the walls.
WALL_GAP_M = 0.05
# Larger gaps are not measured.
GAP_MAX_M = 0.15

# A turn is tested at headings that are this far apart.
_TURN_STEP_RAD = math.radians(3)
# A controller may make a larger turn in either direction.
_EITHER_WAY_RAD = 2.6


def drive_radius_m(shape: RobotShape) -> float:
    """Return the distance from the walls that a robot needs to drive straight on."""
    return shape.half_width_m + WALL_GAP_M if shape.corners else shape.radius_m


def stand_radius_m(shape: RobotShape) -> float:
    """Return the distance from the walls that a robot needs at a goal, where it may turn round."""
    return shape.radius_m + WALL_GAP_M if shape.corners else shape.radius_m


class RobotOutline:
    """
    The convex hull of a footprint.

    A gap is the largest distance along a side of the two polygons (the separating axis theorem). It
    is negative if they overlap, and less than the true distance between two corners.
    """

    def __init__(self, shape: RobotShape) -> None:
        corners = np.array(shape.corners, np.float64)
        # A point is a complex number here, so that a product rotates it. The hull is anticlockwise.
        self._corners = corners[ConvexHull(corners).vertices] @ (1.0, 1.0j)
        sides = np.roll(self._corners, -1) - self._corners
        self._normals = -1.0j * sides / abs(sides)
        self._offsets_m = (self._corners * self._normals.conj()).real
        self._radius_m = shape.radius_m

    def corners(self, pose: Pose) -> NDArray[np.complex128]:
        """Return the corners at a pose, as x + y j, anticlockwise."""
        x_m, y_m, yaw = pose
        return np.asarray(complex(x_m, y_m) + self._corners * np.exp(1.0j * yaw))

    def gap_m(self, floor: FloorGrid, point: Point, yaws: Sequence[float]) -> float:
        """Return the least gap to the blocked cells at some headings, up to GAP_MAX_M."""
        cells = floor.blocked_around(point, self._radius_m + GAP_MAX_M)
        if not len(cells):
            return GAP_MAX_M
        half_m = floor.resolution / 2
        _, _, floor_yaw = floor.origin
        # The axes of the following arrays are the heading, the side or corner, and the cell.
        rotations = np.exp(1.0j * (np.asarray(yaws) - floor_yaw))[:, None, None]
        normals = rotations * self._normals[:, None]
        cell_extents_m = half_m * (abs(normals.real) + abs(normals.imag))
        beyond_sides_m = (cells * normals.conj()).real - self._offsets_m[:, None] - cell_extents_m
        gaps_m = beyond_sides_m.max(axis=1)
        corners = rotations * self._corners[:, None]
        for of_corners, of_cells in ((corners.real, cells.real), (corners.imag, cells.imag)):
            apart_m = np.maximum(
                of_cells - of_corners.max(axis=1), of_corners.min(axis=1) - of_cells
            )
            gaps_m = np.maximum(gaps_m, apart_m - half_m)
        # Rounding hides the differences between the sines of two processors.
        return min(GAP_MAX_M, round(float(gaps_m.min()), 6))

    def turn_gap_m(self, floor: FloorGrid, point: Point, from_yaw: float, to_yaw: float) -> float:
        """Return the least gap during a turn on the spot."""
        turn_rad = math.remainder(to_yaw - from_yaw, math.tau)
        if abs(turn_rad) > _EITHER_WAY_RAD:
            turn_rad = math.tau
        count = math.ceil(abs(turn_rad) / _TURN_STEP_RAD) + 1
        return self.gap_m(floor, point, np.linspace(from_yaw, from_yaw + turn_rad, count).tolist())

    def may_turn(self, floor: FloorGrid, pose: Pose, to_yaw: float) -> bool:
        """Return whether a turn touches no wall, or none deeper than an inexact pose does."""
        x_m, y_m, yaw = pose
        gap_m = self.turn_gap_m(floor, (x_m, y_m), yaw, to_yaw)
        return gap_m > 0.0 or gap_m >= self.gap_m(floor, (x_m, y_m), [yaw])
