"""The distance to the walls at the nodes of a fine lattice, in integers."""

from __future__ import annotations

from collections.abc import Iterable
import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.geometry.types import Point
from swarm_consensus.features.site.graph.grid import FloorGrid

Ints = NDArray[np.int64]
# Clearances count in this fraction of the distance between two nodes.
FINE = 64
# Building a graph takes about 18 bytes for each node.
NODES_MAX = 70_000_000


class ClearanceField:
    """
    Clearances at the corners and centres of the cells, so that every door has a middle node.

    A node is an index into `values`. A blocked border of two spacings surrounds the floor.

    :raises ValueError: the floor is too large, or the radius or the margin is invalid.
    """

    def __init__(self, floor: FloorGrid, radius: float, margin: float) -> None:
        if not (0.001 <= radius <= 100.0 and 0.0 <= margin <= 6 * radius):
            raise ValueError(
                f'the radius ({radius:g} m) must be from 0.001 to 100 m, and the margin '
                f'({margin:g} m) from 0 to 6 times the radius'
            )
        self.floor = floor
        free = ~floor.blocked
        rows, columns = np.flatnonzero(free.any(axis=1)), np.flatnonzero(free.any(axis=0))
        if not len(rows):
            raise ValueError('the map has no free floor')
        free = free[rows[0] : rows[-1] + 1, columns[0] : columns[-1] + 1]
        size = ' x '.join(f'{side * floor.resolution:g}' for side in free.shape[::-1])
        # Cells are merged or split, so that the radius is 4 to 32 nodes.
        merged = max(1, int(radius / floor.resolution / 8))
        for axis in (0, 1) if merged > 1 else ():
            whole = free.shape[axis] // merged
            free = np.logical_and.reduceat(free, np.arange(0, free.shape[axis], merged), axis)
            free = free.take(np.arange(whole), axis)
        self.split = split = 2 * math.ceil(2 * merged * floor.resolution / radius - 1e-9)
        self.step = merged * floor.resolution / split
        self.spacing = math.ceil((2 * radius + margin) / self.step - 1e-9)
        self.radius = math.ceil(FINE * radius / self.step - 1e-9)
        self.lane = math.ceil(FINE * (radius + margin / 2) / self.step - 1e-9)
        self.border = border = 2 * self.spacing + 2
        height, self.width = (side * split + 2 * border + 1 for side in free.shape)
        if height * self.width > NODES_MAX:
            raise ValueError(
                f'the floor of {size} m is too large for a resolution of {floor.resolution:g} m '
                f'and a radius of {radius:g} m; check `resolution`, or crop the map'
            )
        self._corner = np.array([columns[0], rows[0]]) * floor.resolution - border * self.step
        fine = np.pad(free.repeat(split, 0).repeat(split, 1), border + 1)
        fine = fine[1:] & fine[:-1]
        self.values = _clearances((fine[:, 1:] & fine[:, :-1]).ravel(), self.width, border - 2)

    def xy(self, nodes: Ints) -> Ints:
        """Return the column and row of each node."""
        return np.stack([nodes % self.width, nodes // self.width], axis=-1)

    def metres(self, nodes: Ints) -> NDArray[np.float64]:
        """Return the positions of nodes in the frame of the grid."""
        return np.asarray(self._corner + self.xy(nodes) * self.step, np.float64)

    def point(self, node: int) -> Point:
        """Return the position of a node in the frame of the map."""
        x, y = (self.metres(np.array(node)) / self.floor.resolution - 0.5).tolist()
        return self.floor.point(y, x)

    def nodes(self, cells: NDArray[np.float64]) -> Ints:
        """Return the nearest node to each position, given in cells in the frame of the grid."""
        xy = np.rint((cells * self.floor.resolution - self._corner) / self.step).astype(np.int64)
        xy = xy.clip(0, [self.width - 1, len(self.values) // self.width - 1])
        return np.asarray(xy[..., 1] * self.width + xy[..., 0])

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
        count = np.maximum(np.maximum(abs(dx), abs(dy)), 1)
        least = self.values[starts].astype(np.int64)
        for index in range(1, int(count.max(initial=0)) + 1):
            done = np.minimum(index, count)
            for up in (0, count - 1):
                offsets = (dy * done + up) // count * self.width + (dx * done + up) // count
                np.minimum(least, self.values[starts + offsets], out=least)
        return least


def _clearances(free: NDArray[np.bool_], width: int, limit: int) -> NDArray[np.uint16]:
    """Return the exact Euclidean distance transform, rounded down, up to `limit` nodes."""
    squares: NDArray[Any] = free.astype(np.uint16 if 2 * limit * limit < 2**16 else np.uint32)
    squares *= limit * limit
    for stride in (width, 1):
        before, border = squares.copy(), limit * stride
        # Blocks stay in the processor's cache.
        for start in range(border, len(free) - border, 2**17):
            end = min(start + 2**17, len(free) - border)
            block = squares[start:end]
            for distance in range(1, limit):
                shift = distance * stride
                sides = before[start - shift : end - shift], before[start + shift : end + shift]
                np.minimum(block, np.minimum(*sides) + distance * distance, out=block)
    roots = [math.isqrt(square * FINE * FINE) for square in range(limit * limit + 1)]
    return np.asarray(np.array(roots, np.uint16)[squares])


class Territories:
    """
    Regions that grow around the walls until they meet.

    :param owners: for each node the number of its region, or 0; it is changed in place.
    :param levels: falling clearances. The regions fill all floor of one before they use the next.
    """

    def __init__(
        self, field: ClearanceField, owners: NDArray[np.int32], levels: Iterable[int]
    ) -> None:
        self._field, self._owners = field, owners
        width, values = field.width, field.values
        self._steps = (1, width, width + 1, width - 1, -1, -width, -width - 1, 1 - width)
        self._came = np.full(len(owners), -1, np.int8)
        above = 2**15
        for level in levels:
            front = np.flatnonzero((owners > 0) & (values < above + 2 * FINE))
            vacant = (owners == 0) & (values >= level)
            while len(front):
                reached = []
                for way in (0, 1, 4, 5, 2, 3, 6, 7):
                    sources = front[vacant[front + self._steps[way]]]
                    nodes = sources + self._steps[way]
                    owners[nodes], self._came[nodes], vacant[nodes] = owners[sources], way, False
                    reached.append(nodes)
                front = np.concatenate(reached)
            above = level

    def crossings(self, enough: int) -> list[list[int]]:
        """Return two regions and a node of each, wherever regions meet with most clearance."""
        owners, values, found = self._owners, self._field.values, []
        for start in range(0, len(owners), 2**19):
            for step in self._steps[:4]:
                there = owners[start + step : start + step + 2**19]
                here = owners[start : start + len(there)]
                a = np.flatnonzero((here != there) & (here > 0) & (there > 0)) + start
                b = a + step
                a, b = np.where(owners[a] < owners[b], [a, b], [b, a])
                room = np.minimum(np.minimum(values[a], values[b]), enough).astype(np.int64)
                found.append(_best(np.stack([owners[a], owners[b], -room, a, b])))
        return list(_best(np.concatenate(found, axis=1))[[0, 1, 3, 4]].T.tolist())

    def trail(self, a: int, b: int) -> Ints:
        """Return the nodes from the source of `a` through `a` and `b` to the source of `b`."""
        halves = [a], [b]
        for half in halves:
            while (way := self._came[half[-1]]) >= 0:
                half.append(half[-1] - self._steps[way])
        return np.array(halves[0][::-1] + halves[1], np.int64)


def _best(table: Ints) -> Ints:
    """Return the least column among those that begin with the same two numbers."""
    pairs = table[0] << 32 | table[1]
    order = np.lexsort((table[3], table[2], pairs))
    return table[:, order[np.diff(pairs[order], prepend=-1) != 0]]
