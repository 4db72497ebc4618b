"""What blocks a camera's view of the floor. Walls and obstacles count as infinitely high."""

from __future__ import annotations

from dataclasses import dataclass
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.geometry.types import Pose

Flags = NDArray[np.bool_]

# No camera gives evidence beyond this distance.
RANGE_MAX_M = 10.0
# A ray advances by this many cells at a time, so that it cannot skip a diagonal wall.
_STEP_CELLS = 0.7
# A fixed camera may hang this deep in the cells of its wall.
_MOUNT_DEPTH_M = 0.2
# A hit of the lidar this near to a wall is that wall.
_ON_WALL_M = 0.3
# Hits are widened to this radius and angle, so that no ray passes between two of them.
_HIT_RADIUS_M = 0.03
_HIT_ANGLE = math.radians(0.75)
_AROUND = np.array([(x, y) for x in np.linspace(-1, 1, 7) for y in np.linspace(-1, 1, 7)])


@dataclass(frozen=True, slots=True)
class Walls:
    """
    The cells of a map. Everything outside it counts as a wall.

    :param is_wall: the cells that block a view, [rows, columns] with the bottom row first.
    :param origin: of the lower left corner.
    :param is_solid: those in which nothing can stand, unlike in unknown ones; None for all.
    """

    is_wall: Flags
    resolution_m: float
    origin: Pose
    is_solid: Flags | None = None

    def hides(self, eye: Floats, points: Floats) -> Flags:
        """Return for which points [n, 2] a wall lies on the way from `eye`."""
        offsets = points - eye
        distances_m = np.maximum(np.linalg.norm(offsets, axis=1, keepdims=True), 1e-9)
        step_m = _STEP_CELLS * self.resolution_m
        along_m = np.arange(0.0, min(distances_m.max(initial=0.0), RANGE_MAX_M) + step_m, step_m)
        reached_m = np.minimum(along_m, distances_m)
        hits = self._at(self.is_wall, eye + (offsets / distances_m)[:, None] * reached_m[..., None])
        is_in_mount = np.logical_and.accumulate(hits, axis=1) & (along_m < _MOUNT_DEPTH_M)
        return np.asarray((hits & ~is_in_mount).any(axis=1))

    def blocks(self, points: Floats) -> Flags:
        """Return which points [..., 2] are in a wall, or in unknown space."""
        return self._at(self.is_wall, points)

    def fills(self, points: Floats) -> Flags:
        """Return which points [n, 2] are in a solid wall, so that nothing can stand there."""
        solid = self.is_wall if self.is_solid is None else self.is_solid
        return self._at(solid, points, outside=False)

    def unmapped(self, hits: Floats) -> Floats:
        """Return the hits of a lidar [n, 2] that the map does not explain."""
        return hits[~self.blocks(hits[:, None] + _ON_WALL_M * _AROUND).any(axis=1)]

    def _at(self, cells: Flags, points: Floats, *, outside: bool = True) -> Flags:
        x_m, y_m, yaw = self.origin
        turn = np.array([[math.cos(yaw), -math.sin(yaw)], [math.sin(yaw), math.cos(yaw)]])
        indices = np.floor((points - (x_m, y_m)) @ turn / self.resolution_m)
        columns = indices[..., 0].clip(0, cells.shape[1] - 1)
        rows = indices[..., 1].clip(0, cells.shape[0] - 1)
        is_inside = (columns == indices[..., 0]) & (rows == indices[..., 1])
        found = cells[rows.astype(np.intp), columns.astype(np.intp)]
        return np.asarray(np.where(is_inside, found, outside))


def polar(eye: Floats, points: Floats) -> tuple[Floats, Floats]:
    """Return the distances and bearings of points [..., 2]."""
    offsets = points - eye
    return np.linalg.norm(offsets, axis=-1), np.arctan2(offsets[..., 1], offsets[..., 0])


def nearest_hits_m(eye: Floats, hits: Floats, bearings: Floats) -> Floats:
    """Return the distance to the nearest of a lidar's hits [n, 2] in each direction, or inf."""
    distances_m, of_hits = polar(eye, hits)
    half_angles = np.maximum(np.arctan2(_HIT_RADIUS_M, distances_m), _HIT_ANGLE)
    meets = np.cos(bearings[..., None] - of_hits) >= np.cos(half_angles)
    return np.asarray(np.where(meets, distances_m, np.inf).min(axis=-1, initial=np.inf))
