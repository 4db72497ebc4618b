"""The floor as a grid of cells, and exact geometric queries on it."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
import hashlib
import math
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.occupancy import FREE, OCCUPIED
from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.features.fleet.site.graph.map_file import MapCells, read_map_cells

Mask = NDArray[np.bool_]
_Floats = NDArray[np.floating[Any]]

# The hexadecimal digits of `digest_of`.
DIGEST_LENGTH = 32
# Cells that overlap by less than this share of their side only touch.
_OVERLAP_MIN = 1e-6


@dataclass(frozen=True, eq=False)
class FloorGrid:
    """
    Where robots may drive. Everything outside the grid is a wall.

    :param walls: shape (rows, columns), with the bottom row first.
    :param resolution: the side of a cell in m.
    :param origin: x and y in m of the lower left corner, and the rotation around it in rad.
    :param keepout: cells that robots must not enter, although they can see across them.
    :param unexplored: the walls that are the grey of unexplored cells, but free for Nav2.
    """

    walls: Mask
    resolution: float
    origin: Pose = (0.0, 0.0, 0.0)
    keepout: Mask | None = None
    unexplored: Mask | None = None

    @cached_property
    def blocked(self) -> Mask:
        """The cells that are walls or keepout zones."""
        return self.walls if self.keepout is None else self.walls | self.keepout

    @cached_property
    def without_keepout(self) -> FloorGrid:
        """The walls alone, which are all that a robot can touch or see."""
        return self if self.keepout is None else FloorGrid(self.walls, self.resolution, self.origin)

    def as_nav2_reads_it(self) -> FloorGrid:
        """Return the walls of the map that Nav2's map_server publishes."""
        walls = self.walls if self.unexplored is None else self.walls & ~self.unexplored
        return FloorGrid(walls, self.resolution, self.origin)

    @cached_property
    def digest(self) -> str:
        """A hash of the content, independent of file names and image formats."""
        # Adding 0.0 turns -0.0 into 0.0, which has another repr.
        place = [float(each) + 0.0 for each in (self.resolution, *self.origin)]
        cells = np.packbits(self.walls).tobytes() + np.packbits(self.blocked).tobytes()
        return digest_of(repr((self.walls.shape, place)).encode(), cells)

    def local(self, point: Point) -> Point:
        """Return a point in the frame of the grid, in cells. A height or a yaw is ignored."""
        x_m, y_m = point[:2]
        origin_x_m, origin_y_m, yaw = self.origin
        x = x_m - origin_x_m
        y = y_m - origin_y_m
        cos = math.cos(yaw)
        sin = math.sin(yaw)
        return (cos * x + sin * y) / self.resolution, (cos * y - sin * x) / self.resolution

    def cell(self, point: Point) -> tuple[int, int]:
        """Return the row and column of a point, which may be outside the grid."""
        x, y = self.local(point)
        return math.floor(y), math.floor(x)

    def point(self, row: float, column: float) -> Point:
        """Return the centre of a cell."""
        x = (column + 0.5) * self.resolution
        y = (row + 0.5) * self.resolution
        origin_x_m, origin_y_m, yaw = self.origin
        cos = math.cos(yaw)
        sin = math.sin(yaw)
        return origin_x_m + cos * x - sin * y, origin_y_m + sin * x + cos * y

    def contains(self, point: Point) -> bool:
        """Return whether a point is on the grid."""
        x, y = self.local(point)
        rows, columns = self.walls.shape
        return bool(0 <= y < rows and 0 <= x < columns)

    def clearance(self, point: Point, limit_m: float = 2.0) -> float:
        """Return the distance in m to the nearest blocked cell, or the limit if that is less."""
        return self.clearance_along(point, point, limit_m)

    def clearance_along(self, a: Point, b: Point, limit_m: float) -> float:
        """Return the least clearance in m on a straight line, or the limit if that is less."""
        return self._distance_m(self.blocked, a, b, limit_m)

    def is_keepout(self, point: Point) -> bool:
        """Return whether a point is in a keepout zone, and not in a wall."""
        if self.keepout is None or not self.contains(point):
            return False
        cell = self.cell(point)
        return bool(self.keepout[cell] and not self.walls[cell])

    def blocked_around(self, point: Point, reach_m: float) -> NDArray[np.complex128]:
        """Return the offsets in m to the blocked cells in reach, as x + y j along the grid."""
        x, y = self.local(point)
        reach = reach_m / self.resolution + 1
        rows = np.arange(math.floor(y - reach), math.ceil(y + reach))[:, None]
        columns = np.arange(math.floor(x - reach), math.ceil(x + reach))
        height, width = self.walls.shape
        is_outside = (rows < 0) | (rows >= height) | (columns < 0) | (columns >= width)
        is_blocked = self.blocked[rows.clip(0, height - 1), columns.clip(0, width - 1)] | is_outside
        offsets = ((columns + 0.5 - x) + 1.0j * (rows + 0.5 - y))[is_blocked]
        return np.asarray(offsets[abs(offsets) <= reach] * self.resolution)

    def in_sight(self, a: Point, b: Point) -> bool:
        """Return whether the straight line between two points touches no wall."""
        return self._distance_m(self.walls, a, b, self.resolution) > 0.0

    @cached_property
    def _opaque(self) -> Mask:
        """The walls, without the gaps between cells that touch only at a corner."""
        walls = self.walls
        closed = walls.copy()
        # In each square of four cells whose diagonal is walls, one more cell becomes a wall.
        closed[:-1, 1:] |= walls[:-1, :-1] & walls[1:, 1:] & ~walls[1:, :-1]
        closed[:-1, :-1] |= walls[:-1, 1:] & walls[1:, :-1] & ~walls[1:, 1:]
        return closed

    def rows_and_columns(self, points: _Floats) -> tuple[_Floats, _Floats]:
        """Return points [..., 2] in the frame of the grid, in cells."""
        origin_x_m, origin_y_m, yaw = self.origin
        x = points[..., 0] - origin_x_m
        y = points[..., 1] - origin_y_m
        cos = math.cos(yaw) / self.resolution
        sin = math.sin(yaw) / self.resolution
        return cos * y - sin * x, cos * x + sin * y

    def walls_at(self, points: _Floats) -> Mask:
        """Return which points [..., 2] are in a wall; steps of 0.7 cells cannot skip one."""
        row, column = self.rows_and_columns(points)
        rows, columns = self.walls.shape
        inside = (row >= 0) & (row < rows) & (column >= 0) & (column < columns)
        # A point outside the grid reads the first cell, and is a wall whatever that holds.
        row_index = np.where(inside, row, 0.0).astype(np.intp)
        column_index = np.where(inside, column, 0.0).astype(np.intp)
        return np.asarray(self._opaque[row_index, column_index] | ~inside)

    def hides(self, eyes: _Floats, points: _Floats) -> Mask:
        """Return which points [..., 2] are behind a wall; one in a wall may be on a shelf."""
        rays = points - eyes
        longest_cells = float(np.abs(rays).max(initial=0.0)) / self.resolution
        # Each ray gets two samples for each cell, but no ray crosses more cells than the grid has.
        samples = int(2 * min(longest_cells, sum(self.walls.shape))) + 2
        shares = np.linspace(0.0, 1.0, samples)
        in_wall = self.walls_at(eyes[..., None, :] + rays[..., None, :] * shares[:, None])
        leaves_a_wall = in_wall[..., :-1] & ~in_wall[..., 1:]
        return np.asarray(leaves_a_wall.any(axis=-1))

    def _distance_m(self, cells: Mask, a: Point, b: Point, limit_m: float) -> float:
        """Return the distance from a line to the marked cells or the grid's edge, up to a limit."""
        if not (self.contains(a) and self.contains(b)):
            return 0.0
        # From here on, all lengths are in cells.
        ax, ay = self.local(a)
        bx, by = self.local(b)
        min_x, max_x = sorted((ax, bx))
        min_y, max_y = sorted((ay, by))
        height, width = cells.shape
        limit = limit_m / self.resolution
        distance = min(limit, min_x, min_y, width - max_x, height - max_y)

        # Only the cells in a window around the line can be nearer.
        left = max(int(min_x - distance) - 1, 0)
        bottom = max(int(min_y - distance) - 1, 0)
        right = int(max_x + distance) + 1
        top = int(max_y + distance) + 1
        rows, columns = np.nonzero(cells[bottom:top, left:right])
        if len(rows):
            centres_x = columns + (left + 0.5 - ax)
            centres_y = rows + (bottom + 0.5 - ay)
            to_cells = _distance_to_cells(centres_x, centres_y, dx=bx - ax, dy=by - ay)
            distance = min(distance, to_cells)
        # Callers compare the result with their limit, so it must not suffer from rounding.
        return limit_m if distance == limit else float(distance * self.resolution)


def _distance_to_cells(x: _Floats, y: _Floats, *, dx: float, dy: float) -> float:
    """Return the distance from the line (0, 0) to (dx, dy) to unit squares with centres x, y."""
    on_endless_line = 2 * abs(x * dy - y * dx) <= abs(dx) + abs(dy) + 1e-9
    in_bounding_box = (abs(2 * x - dx) <= abs(dx) + 1) & (abs(2 * y - dy) <= abs(dy) + 1)
    if (on_endless_line & in_bounding_box).any():
        return 0.0
    # The least distance is at an end of the line or at a corner of a cell.
    gaps_x, gaps_y = np.maximum(np.abs([[x, x - dx], [y, y - dy]]) - 0.5, 0.0)
    from_ends = np.hypot(gaps_x, gaps_y)
    corners_x = x + [[-0.5], [-0.5], [0.5], [0.5]]
    corners_y = y + [[-0.5], [0.5], [-0.5], [0.5]]
    # A line of length 0 must not divide by zero.
    square = dx * dx + dy * dy or 1.0
    along = np.clip((corners_x * dx + corners_y * dy) / square, 0.0, 1.0)
    from_corners = np.hypot(corners_x - along * dx, corners_y - along * dy)
    return float(min(from_ends.min(), from_corners.min()))


def digest_of(*parts: bytes) -> str:
    """Return a hash as hexadecimal digits."""
    return hashlib.blake2b(b''.join(parts), digest_size=DIGEST_LENGTH // 2).hexdigest()


def read_floor(
    map_file: Path,
    keepout_file: Path | None = None,
    *,
    grey_is_floor: bool = False,
    warn: Callable[[str], None] = lambda text: None,
) -> FloorGrid:
    """
    Read a Nav2 map and its keepout mask, which may have another size, resolution and origin.

    Unknown cells are walls in the map, and allowed in the mask.

    :param grey_is_floor: count unexplored cells as free if the map's thresholds do.
    :param warn: is told what the files may not mean as they are read.
    :raises ValueError: a file is missing, invalid or too large.
    """
    plan = read_map_cells(map_file, warn)
    walls = (plan.cells < FREE) | (plan.cells >= OCCUPIED)
    unexplored = None
    if not grey_is_floor and (grey := plan.is_grey & ~walls).any():
        walls |= grey
        unexplored = grey
        area = f'{grey.sum() * plan.resolution_m**2:.1f} m2 of {map_file.name}'
        problem = (
            f'{area} have the grey of unexplored cells, which its free_thresh or mode makes free'
        )
        fix = 'set `site.grey_is_floor: true` if that is floor'
        if walls.all():
            raise ValueError(f'{problem}, and it has no other floor; {fix}')
        warn(f'{problem} for Nav2, but not for the site; write `free_thresh: 0.196`, or {fix}')
    keepout = None
    if keepout_file is not None:
        keepout = _keepout_cells(plan, read_map_cells(keepout_file, warn, may_be_empty=True))
        if not (keepout & ~walls).any():
            warn(
                f'the keepout mask {keepout_file.name} keeps robots off no floor; paint its zones '
                'black, and check its origin'
            )
    return FloorGrid(walls, plan.resolution_m, plan.origin, keepout, unexplored)


def _keepout_cells(plan: MapCells, mask: MapCells) -> Mask:
    """Return the cells of a plan that overlap an occupied one of a mask; thin lines are kept."""
    keepout = mask.cells == OCCUPIED
    origin_x_m, origin_y_m, _ = plan.origin
    mask_grid = FloorGrid(keepout, mask.resolution_m, mask.origin)
    first_column, first_row = mask_grid.local((origin_x_m, origin_y_m))
    scale = plan.resolution_m / mask.resolution_m
    for axis, start in enumerate((first_row, first_column)):
        # The borders between the cells of the plan, in cells of the mask.
        borders = start + np.arange(plan.cells.shape[axis] + 1) * scale
        first = np.floor(borders[:-1] + _OVERLAP_MIN).clip(0, keepout.shape[axis]).astype(int)
        end = np.ceil(borders[1:] - _OVERLAP_MIN).clip(0, keepout.shape[axis]).astype(int)
        # A range has an occupied cell if the running count rises within it.
        counts = np.insert(keepout.cumsum(axis, dtype=np.int32), 0, 0, axis)
        keepout = counts.take(end, axis) > counts.take(first, axis)
    return np.asarray(keepout)
