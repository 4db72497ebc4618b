"""The floor as a grid of cells, and exact geometric queries on it."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
import hashlib
import math
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.geometry.occupancy import FREE, OCCUPIED
from swarm_consensus.core.geometry.types import Point
from swarm_consensus.features.site.graph.map_file import read_map_cells

Mask = NDArray[np.bool_]


@dataclass(frozen=True, eq=False)
class FloorGrid:
    """
    Where robots may drive. Everything outside the grid is a wall.

    :param walls: shape (rows, columns), with the bottom row first.
    :param origin: x and y in m of the lower left corner, and the rotation around it in rad.
    :param keepout: cells that robots must not enter, although they can see across them.
    """

    walls: Mask
    resolution: float
    origin: tuple[float, float, float] = (0.0, 0.0, 0.0)
    keepout: Mask | None = None

    @cached_property
    def blocked(self) -> Mask:
        """The cells that are walls or keepout zones."""
        return self.walls if self.keepout is None else self.walls | self.keepout

    @cached_property
    def digest(self) -> str:
        """A hash of the content, independent of file names and image formats."""
        place = [float(each) + 0.0 for each in (self.resolution, *self.origin)]
        cells = np.packbits(self.walls).tobytes() + np.packbits(self.blocked).tobytes()
        return digest_of(repr((self.walls.shape, place)).encode(), cells)

    def local(self, point: Point) -> Point:
        """Return a point in the frame of the grid, in cells."""
        x, y = point[0] - self.origin[0], point[1] - self.origin[1]
        cos, sin = math.cos(self.origin[2]), math.sin(self.origin[2])
        return (cos * x + sin * y) / self.resolution, (cos * y - sin * x) / self.resolution

    def cell(self, point: Point) -> tuple[int, int]:
        """Return the row and column of a point, which may be outside the grid."""
        x, y = self.local(point)
        return math.floor(y), math.floor(x)

    def point(self, row: float, column: float) -> Point:
        """Return the centre of a cell."""
        x, y = (column + 0.5) * self.resolution, (row + 0.5) * self.resolution
        cos, sin = math.cos(self.origin[2]), math.sin(self.origin[2])
        return self.origin[0] + cos * x - sin * y, self.origin[1] + sin * x + cos * y

    def contains(self, point: Point) -> bool:
        """Return whether a point is on the grid."""
        x, y = self.local(point)
        return bool(0 <= y < self.walls.shape[0] and 0 <= x < self.walls.shape[1])

    def clearance(self, point: Point, limit: float = 2.0) -> float:
        """Return the distance in m to the nearest blocked cell, or `limit` if that is less."""
        return self.clearance_along(point, point, limit)

    def clearance_along(self, a: Point, b: Point, limit: float) -> float:
        """Return the least clearance on a straight line, or `limit` if that is less."""
        return self._gap(self.blocked, a, b, limit)

    def in_sight(self, a: Point, b: Point) -> bool:
        """Return whether the straight line between two points touches no wall."""
        return self._gap(self.walls, a, b, self.resolution) > 0.0

    @cached_property
    def _opaque(self) -> Mask:
        """The walls, without the gaps between cells that touch only at a corner."""
        walls, closed = self.walls, self.walls.copy()
        closed[:-1, 1:] |= walls[:-1, :-1] & walls[1:, 1:] & ~walls[1:, :-1]
        closed[:-1, :-1] |= walls[:-1, 1:] & walls[1:, :-1] & ~walls[1:, 1:]
        return closed

    def walls_at(self, points: NDArray[np.float64]) -> Mask:
        """Return which points [..., 2] are in a wall; steps of 0.7 cells cannot skip one."""
        x, y = points[..., 0] - self.origin[0], points[..., 1] - self.origin[1]
        cos, sin = (each(self.origin[2]) / self.resolution for each in (math.cos, math.sin))
        row, column = cos * y - sin * x, cos * x + sin * y
        rows, columns = self.walls.shape
        inside = (row >= 0) & (row < rows) & (column >= 0) & (column < columns)
        at = (row * inside).astype(np.intp), (column * inside).astype(np.intp)
        return np.asarray(self._opaque[at] | ~inside)

    def hides(self, eyes: NDArray[np.float64], points: NDArray[np.float64]) -> Mask:
        """Return which points [..., 2] are behind a wall; one in a wall may be on a shelf."""
        ways = points - eyes
        longest = np.abs(ways).max(initial=0.0) / self.resolution
        shares = np.linspace(0.0, 1.0, int(2 * min(longest, sum(self.walls.shape))) + 2)
        walls = self.walls_at(eyes[..., None, :] + ways[..., None, :] * shares[:, None])
        return np.asarray((walls[..., :-1] & ~walls[..., 1:]).any(axis=-1))

    def _gap(self, cells: Mask, a: Point, b: Point, limit: float) -> float:
        if not (self.contains(a) and self.contains(b)):
            return 0.0
        (ax, ay), (bx, by) = self.local(a), self.local(b)
        x0, x1, y0, y1 = min(ax, bx), max(ax, bx), min(ay, by), max(ay, by)
        reach = min(limit / self.resolution, x0, y0, cells.shape[1] - x1, cells.shape[0] - y1)
        left, bottom = max(int(x0 - reach) - 1, 0), max(int(y0 - reach) - 1, 0)
        rows, columns = np.nonzero(cells[bottom : int(y1 + reach) + 1, left : int(x1 + reach) + 1])
        if len(rows):
            x, y = columns + (left + 0.5 - ax), rows + (bottom + 0.5 - ay)
            dx, dy = bx - ax, by - ay
            crossed = 2 * abs(x * dy - y * dx) <= abs(dx) + abs(dy) + 1e-9
            crossed &= (abs(2 * x - dx) <= abs(dx) + 1) & (abs(2 * y - dy) <= abs(dy) + 1)
            if crossed.any():
                return 0.0
            # The least distance is at an end of the line or at a corner of a cell.
            ends = np.hypot(*np.maximum(np.abs([[x, x - dx], [y, y - dy]]) - 0.5, 0.0))
            x, y = x + [[-0.5], [-0.5], [0.5], [0.5]], y + [[-0.5], [0.5], [-0.5], [0.5]]
            share = np.clip((x * dx + y * dy) / (dx * dx + dy * dy or 1.0), 0.0, 1.0)
            reach = min(reach, ends.min(), np.hypot(x - share * dx, y - share * dy).min())
        return limit if reach == limit / self.resolution else float(reach * self.resolution)


def digest_of(*parts: bytes) -> str:
    """Return a hash as 32 hexadecimal digits."""
    return hashlib.blake2b(b''.join(parts), digest_size=16).hexdigest()


def read_floor(map_file: Path, keepout_file: Path | None = None) -> FloorGrid:
    """
    Read a Nav2 map and its keepout mask, which may have another size, resolution and origin.

    Unknown cells are walls in the map, and allowed in the mask.

    :raises ValueError: a file is missing, invalid or too large.
    """
    cells, resolution, origin = read_map_cells(map_file)
    walls = (cells < FREE) | (cells >= OCCUPIED)
    if keepout_file is None:
        return FloorGrid(walls, resolution, origin)
    cells, size, corner = read_map_cells(keepout_file)
    if corner[2] != origin[2]:
        raise ValueError(f'the keepout mask {keepout_file} must have the same yaw as the map')
    mask = cells == OCCUPIED
    shift = FloorGrid(mask, size, corner).local(origin[:2])
    for axis in (0, 1):
        # A cell is kept out if it overlaps a cell of the mask, so thin lines are not lost.
        borders = shift[1 - axis] + np.arange(walls.shape[axis] + 1) * (resolution / size)
        first = np.floor(borders[:-1] + 1e-6).clip(0, mask.shape[axis]).astype(int)
        last = np.ceil(borders[1:] - 1e-6).clip(0, mask.shape[axis]).astype(int)
        sums = np.insert(mask.cumsum(axis, dtype=np.int32), 0, 0, axis)
        mask = sums.take(last, axis) > sums.take(first, axis)
    return FloorGrid(walls, resolution, origin, mask)
