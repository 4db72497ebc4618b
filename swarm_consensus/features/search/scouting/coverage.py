"""One robot's part in a search: the floor that it has seen, and its next viewpoint."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.geometry.rigid import Floats
from swarm_consensus.features.objects.perception.detections import FieldOfView
from swarm_consensus.features.search.cells import centres, unpacked
from swarm_consensus.features.search.protocol.operations import RUNS_MAX
from swarm_consensus.features.search.protocol.rows import LookResult, SearchRow, Viewpoint
from swarm_consensus.features.search.scouting import sight
from swarm_consensus.features.site.graph.grid import FloorGrid

Indices = NDArray[np.intp]

# A look must be expected to show this many square metres.
GAIN_MIN = 0.3
# The waypoints that one step rates, nearest first. This bounds its time on a large site.
RATED_MAX = 60
DIRECTIONS = np.arange(24) * math.tau / 24
TURN_RADPS = 1.0
# Floor in the range of another robot's viewpoint is left to that robot, unless little else remains.
NEAR_OTHERS = 0.3
# Floor that stayed hidden from one of eight bearings is not tried from it or its neighbours again.
_SECTORS = np.array([1 << each for each in range(8)], np.uint8)
_TRIED = _SECTORS | np.roll(_SECTORS, 1) | np.roll(_SECTORS, -1)


def _sector(bearing: Floats) -> Indices:
    return np.asarray(np.round(bearing * 8 / math.tau).astype(np.intp) % 8)


class SeenFloor:
    """
    The cells of one search.

    :ivar exhausted: whether the last plan found no viewpoint that could show more.
    """

    def __init__(self, row: SearchRow, floor: FloorGrid) -> None:
        self._grid, self._centres = row.grid, centres(row.grid)
        self._depths = lru_cache(512)(
            lambda x, y, far: sight.wall_depths(floor, np.array([x, y]), far)
        )
        self._unseen = unpacked(row.grid, row.floor)
        self._images = np.zeros(len(self._unseen), np.uint8)
        self._tried = np.zeros(len(self._unseen), np.uint8)
        # After a restart, it is unknown which cells stayed hidden from the earlier viewpoints.
        self._counted = set(row.views)
        self._spent: set[int] = set()
        self.row, self.scanned, self.exhausted = row, True, False

    def update(self, row: SearchRow) -> None:
        """Take the replicated state of the search."""
        unseen = unpacked(row.grid, row.floor) & ~unpacked(row.grid, row.seen)
        if (again := unseen & ~self._unseen).any():
            self._count_views()
            self._images[again] = self._tried[again] = 0
            self._spent.clear()
        self.row, self._unseen = row, unseen

    def see(self, view: FieldOfView, depths: Floats, scanned: bool) -> None:
        """Count an image for the cells that it shows."""
        cells, away, bearing = self._around(view.position[:2], view.range_m)
        cells = cells[sight.in_sight(depths, away, bearing)]
        cells = cells[view.covers(np.pad(self._centres[cells], ((0, 0), (0, 1))))]
        self._images[cells] += 1
        self.scanned &= scanned or not len(cells)

    def news(self) -> tuple[tuple[int, int], ...]:
        """Return the runs of cells that this robot has seen, and that are not in the log yet."""
        new = self._unseen & (self._images >= sight.IMAGES_MIN)
        edges = np.flatnonzero(np.diff(new, prepend=False, append=False)).reshape(-1, 2)
        return tuple((first, end - first) for first, end in edges[:RUNS_MAX].tolist())

    def plan(self, choices: sight.Choices, others: Sequence[Viewpoint]) -> Viewpoint | None:
        """Return the viewpoint that shows most floor for its time, beside those of other robots."""
        lookout, seconds = choices.lookout, choices.seconds.copy()
        self._count_views()
        for each in self.row.views:
            if each.result < LookResult.EMPTY and each.robot == lookout.robot:
                seconds[sight.polar(_position(each), choices.points)[0] < 1.0] = np.inf
        worth = np.full(len(self._unseen), self._grid.cell**2)
        for each in others:
            worth[self._visible(_position(each), 0.0, each.far)[0]] *= NEAR_OTHERS
            worth[self._expected(each)[0]] = 0.0
        near, far = lookout.reach()
        useful = np.flatnonzero(np.isfinite(seconds) & self._has_unseen(choices.points, far))
        left = [x for x in useful[seconds[useful].argsort()].tolist() if x not in self._spent]
        best, best_rate = None, 0.0
        for waypoint in left[:RATED_MAX]:
            point = choices.points[waypoint]
            cells, bearing = self._visible(point, near, far, choices.discs)
            inside = sight.turned(DIRECTIONS[:, None] - bearing) <= lookout.angle / 2
            inside &= self._tried[cells] & _SECTORS[_sector(bearing)] == 0
            enough = inside.sum(axis=1) * self._grid.cell**2 >= GAIN_MIN
            if not enough.any():
                self._spent.add(waypoint)
                continue
            away, course = sight.polar(lookout.position, point)
            arrival = lookout.direction + (course - lookout.heading) * (away > 0.5)
            turns = sight.turned(DIRECTIONS - arrival) + sight.turned(arrival - lookout.direction)
            gains = inside @ worth[cells]
            enough &= gains >= GAIN_MIN * NEAR_OTHERS
            rates = enough * gains / (seconds[waypoint] + turns / TURN_RADPS)
            if rates.max() > best_rate:
                best, best_rate = (point, float(DIRECTIONS[rates.argmax()])), rates.max()
        self.exhausted = far > 0.0 and bool(np.isfinite(seconds).any()) and not left
        return best and lookout.viewpoint(*best)

    def _count_views(self) -> None:
        before, self._counted = self._counted, set(self.row.views)
        for each in self._counted - before:
            if each.result is LookResult.EMPTY:
                cells, bearing = self._expected(each)
                self._tried[cells] |= _TRIED[_sector(bearing)]

    def _expected(self, view: Viewpoint) -> tuple[Indices, Floats]:
        cells, bearing = self._visible(_position(view), view.near, view.far)
        inside = sight.turned(bearing - view.direction) <= view.angle / 2
        return cells[inside], bearing[inside]

    def _visible(
        self, point: Floats, near: float, far: float, discs: Floats | None = None
    ) -> tuple[Indices, Floats]:
        """Return the unseen cells in line of sight in any direction, with their bearings."""
        cells, away, bearing = self._around(point, far)
        if not len(cells):
            return cells, bearing
        depths = self._depths(*point.tolist(), math.ceil(far))
        depths = depths if discs is None else sight.shadowed(depths, point, discs)
        visible = (away >= near) & sight.in_sight(depths, away, bearing)
        return cells[visible], bearing[visible]

    def _around(self, point: Floats, far: float) -> tuple[Indices, Floats, Floats]:
        """Return the unseen cells within a distance, with their distances and bearings."""
        (left, bottom), (right, top) = self._window(point, far)
        cells = np.add.outer(np.arange(bottom, top) * self._grid.columns, np.arange(left, right))
        cells = cells[self._unseen[cells] & (self._images[cells] < sight.IMAGES_MIN)]
        away, bearing = sight.polar(point, self._centres[cells])
        return cells[away <= far], away[away <= far], bearing[away <= far]

    def _window(self, points: Floats, far: float) -> tuple[Indices, Indices]:
        grid = self._grid
        at, size = (points - (grid.x, grid.y)) / grid.cell, (grid.columns, grid.rows)
        low, high = np.clip([at - far / grid.cell, at + far / grid.cell + 1], 0, size)
        return low.astype(np.intp).T, high.astype(np.intp).T

    def _has_unseen(self, points: Floats, far: float) -> NDArray[np.bool_]:
        """Return which points have enough unseen floor in a square around them."""
        unseen = self._unseen.reshape(self._grid.rows, self._grid.columns)
        sums = np.pad(unseen.cumsum(axis=0).cumsum(axis=1), (1, 0))
        (left, bottom), (right, top) = self._window(points, far)
        count = sums[top, right] - sums[top, left] - sums[bottom, right] + sums[bottom, left]
        return np.asarray(count * self._grid.cell**2 >= GAIN_MIN)


def _position(view: Viewpoint) -> Floats:
    return np.array([view.place.x, view.place.y])
