"""The distance to the walls at the nodes of a fine lattice, in integers."""

from __future__ import annotations

import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid, Mask

Ints = NDArray[np.int64]

# Clearances are in fine units, of which this many make the distance between two nodes.
FINE = 64
# No clearance reaches this value.
CLEARANCE_UNLIMITED = 2**15
# Building a graph takes about 18 bytes for each node.
NODES_MAX = 70_000_000
# A larger margin, in radii, would let clearances exceed CLEARANCE_UNLIMITED.
MARGIN_RADII_MAX = 6

# Cells are merged while the radius stays at least this many cells.
_MERGED_CELLS_PER_RADIUS = 8
# The distance transform works on blocks of this many nodes, which stay in the processor's cache.
_BLOCK_NODES = 2**17


class ClearanceField:
    """
    Clearances at the corners and centres of the cells, so that every door has a middle node.

    A node is an index into `values`, row by row. A blocked border of two spacings surrounds the
    floor, so adding an offset to a free node never leaves the lattice.

    :ivar values: the clearance of each node, in fine units.
    :ivar radius: the clearance at which the robot fits, in fine units.
    :ivar lane: the clearance at which it also has its half of the margin, in fine units.
    :ivar spacing: the distance between two robots, in nodes.
    :ivar nodes_per_cell: the nodes along the side of a cell, after cells have been merged.
    :ivar step_m: the distance between two nodes.
    :ivar border: the width of the border, in nodes.
    :ivar width: the nodes in a row. `height` is the number of rows.
    :raises ValueError: the floor is too large, or the radius or the margin is invalid.
    """

    def __init__(self, floor: FloorGrid, radius_m: float, margin_m: float) -> None:
        if not (0.001 <= radius_m <= 100.0 and 0.0 <= margin_m <= MARGIN_RADII_MAX * radius_m):
            raise ValueError(
                f'the radius ({radius_m:g} m) must be from 0.001 to 100 m, and the margin '
                f'({margin_m:g} m) from 0 to {MARGIN_RADII_MAX} times the radius'
            )
        self.floor = floor
        free = ~floor.blocked
        rows = np.flatnonzero(free.any(axis=1))
        columns = np.flatnonzero(free.any(axis=0))
        if not len(rows):
            raise ValueError('the map has no free floor; unknown cells count as walls')
        cropped = free[rows[0] : rows[-1] + 1, columns[0] : columns[-1] + 1]

        # Cells are merged or split, so that the radius is 4 to 32 nodes.
        merged = max(1, int(radius_m / floor.resolution / _MERGED_CELLS_PER_RADIUS))
        cells = _merge_cells(cropped, merged)
        cell_m = merged * floor.resolution
        self.nodes_per_cell = 2 * _round_up(2 * cell_m / radius_m)
        self.step_m = cell_m / self.nodes_per_cell
        self.spacing = _round_up((2 * radius_m + margin_m) / self.step_m)
        self.radius = _round_up(FINE * radius_m / self.step_m)
        self.lane = _round_up(FINE * (radius_m + margin_m / 2) / self.step_m)

        self.border = 2 * self.spacing + 2
        cell_rows, cell_columns = cells.shape
        self.height: int = cell_rows * self.nodes_per_cell + 2 * self.border + 1
        self.width: int = cell_columns * self.nodes_per_cell + 2 * self.border + 1
        if self.height * self.width > NODES_MAX:
            height_m, width_m = (side * floor.resolution for side in cropped.shape)
            raise ValueError(
                f'the floor of {width_m:g} x {height_m:g} m is too large for a resolution of '
                f'{floor.resolution:g} m and a radius of {radius_m:g} m; check `resolution`, or '
                'crop the map'
            )
        # The position of node 0 in the frame of the grid.
        first_cell_m = np.array([columns[0], rows[0]]) * floor.resolution
        self._corner_m = first_cell_m - self.border * self.step_m
        free_nodes = _free_nodes(cells, self.nodes_per_cell, self.border)
        self.values = _clearances(free_nodes, self.width, limit=2 * self.spacing)

    @property
    def two_lanes(self) -> int:
        """The clearance in the middle of the narrowest passage that has two lanes."""
        return self.lane + FINE * self.spacing // 2

    def xy(self, nodes: Ints) -> Ints:
        """Return the column and row of each node."""
        return np.stack([nodes % self.width, nodes // self.width], axis=-1)

    def metres(self, nodes: Ints) -> NDArray[np.float64]:
        """Return the positions of nodes in the frame of the grid."""
        return np.asarray(self._corner_m + self.xy(nodes) * self.step_m, np.float64)

    def point(self, node: int) -> Point:
        """Return the position of a node in the frame of the map."""
        column, row = (self.metres(np.array(node)) / self.floor.resolution - 0.5).tolist()
        return self.floor.point(row, column)

    def nodes(self, cells: NDArray[np.float64]) -> Ints:
        """Return the nearest node to each position, which is in cells in the frame of the grid."""
        from_corner_m = cells * self.floor.resolution - self._corner_m
        xy = np.rint(from_corner_m / self.step_m).astype(np.int64)
        xy = xy.clip(0, [self.width - 1, self.height - 1])
        return np.asarray(xy[..., 1] * self.width + xy[..., 0])

    def distance(self, a: int, b: int) -> int:
        """Return the straight distance between two nodes, in fine units."""
        a_row, a_column = divmod(a, self.width)
        b_row, b_column = divmod(b, self.width)
        return fine_length(a_column - b_column, a_row - b_row)

    def ring(self, inner: int, outer: int) -> Ints:
        """Return the offsets of the nodes from `inner` to less than `outer` away, nearest first."""
        y, x = np.mgrid[-outer : outer + 1, -outer : outer + 1].reshape(2, -1).astype(np.int64)
        squares = x * x + y * y
        order = np.argsort(squares, kind='stable')
        inside = (squares[order] >= inner * inner) & (squares[order] < outer * outer)
        return np.asarray((y * self.width + x)[order][inside])

    def along(self, starts: Ints, ends: Ints) -> Ints:
        """Return the least clearance of the nodes on both sides of each straight line."""
        dx, dy = (self.xy(ends) - self.xy(starts)).T
        step_counts = np.maximum(np.maximum(abs(dx), abs(dy)), 1)
        least = self.values[starts].astype(np.int64)
        for step in range(1, int(step_counts.max(initial=0)) + 1):
            # A shorter line stays on its end.
            done = np.minimum(step, step_counts)
            # Rounding down and rounding up give the nodes on the two sides of the line.
            for rounding in (0, step_counts - 1):
                rows = (dy * done + rounding) // step_counts
                columns = (dx * done + rounding) // step_counts
                np.minimum(least, self.values[starts + rows * self.width + columns], out=least)
        return least


def fine_length(dx: int, dy: int) -> int:
    """Return the length of an offset in nodes, in fine units and rounded down."""
    return math.isqrt((dx * dx + dy * dy) * FINE * FINE)


def _round_up(number: float) -> int:
    """Round up, unless only a floating-point error lifts the number above an integer."""
    return math.ceil(number - 1e-9)


def _merge_cells(free: Mask, factor: int) -> Mask:
    """Merge squares of cells. One is free if all its cells are; incomplete ones are dropped."""
    if factor == 1:
        return free
    for axis in (0, 1):
        complete = free.shape[axis] // factor
        free = np.logical_and.reduceat(free, np.arange(0, free.shape[axis], factor), axis)
        free = free.take(np.arange(complete), axis)
    return free


def _free_nodes(cells: Mask, nodes_per_cell: int, border: int) -> Mask:
    """Return for each node whether the four squares of the lattice around it are free."""
    squares = np.pad(cells.repeat(nodes_per_cell, 0).repeat(nodes_per_cell, 1), border + 1)
    above_and_below = squares[1:] & squares[:-1]
    return np.asarray(above_and_below[:, 1:] & above_and_below[:, :-1]).ravel()


def _clearances(free: Mask, width: int, limit: int) -> NDArray[np.uint16]:
    """
    Return the exact Euclidean distance transform in fine units, rounded down, up to `limit` nodes.

    The squared distance is separable: one pass takes the minimum along the columns, and a second
    pass takes the minimum of those results along the rows.
    """
    fits_16_bits = 2 * limit * limit < 2**16
    squares: NDArray[Any] = free.astype(np.uint16 if fits_16_bits else np.uint32)
    squares *= limit * limit
    for stride in (width, 1):
        previous = squares.copy()
        # The nodes at both ends are in the blocked border, and stay 0.
        first = limit * stride
        last = len(free) - first
        for start in range(first, last, _BLOCK_NODES):
            end = min(start + _BLOCK_NODES, last)
            block = squares[start:end]
            for distance in range(1, limit):
                shift = distance * stride
                behind = previous[start - shift : end - shift]
                ahead = previous[start + shift : end + shift]
                np.minimum(block, np.minimum(behind, ahead) + distance * distance, out=block)
    roots = [math.isqrt(square * FINE * FINE) for square in range(limit * limit + 1)]
    return np.asarray(np.array(roots, np.uint16)[squares])
