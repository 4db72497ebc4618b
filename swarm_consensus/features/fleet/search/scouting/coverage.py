"""One robot's part in a search: the floor that it has seen, and its next viewpoint."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
import math
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.fleet.search.cells import centres, unpacked
from swarm_consensus.features.fleet.search.protocol.operations import RUNS_MAX
from swarm_consensus.features.fleet.search.protocol.rows import LookResult, SearchRow, Viewpoint
from swarm_consensus.features.fleet.search.scouting import visibility
from swarm_consensus.features.fleet.search.scouting.visibility import (
    IMAGES_MIN,
    RobotCamera,
    ViewpointChoices,
    absolute_angle,
)
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.mapping.objects.perception.detections import FieldOfView, Flags

Indices = NDArray[np.intp]

# A look must be expected to show this much new floor.
GAIN_MIN_M2 = 0.3
# One plan rates this many waypoints, nearest first. This bounds its time on a large site.
RATED_MAX = 60
# The view of the walls is cached for this many points.
CACHED_VIEWS_MAX = 512
# The directions of the camera that are rated at each waypoint.
DIRECTIONS = np.arange(24) * math.tau / 24
# The turning speed that plans assume.
TURN_RADPS = 1.0
# A robot that is this close to a waypoint only turns on the spot.
ON_THE_SPOT_M = 0.5
# A robot does not return this close to a viewpoint at which its look has failed.
FAILED_RADIUS_M = 1.0
# The weight of floor in range of another robot's viewpoint, which that robot will probably take.
NEAR_OTHERS_WEIGHT = 0.3

# Floor that stayed hidden from one sector of bearings is not tried again from that sector or from
# its two neighbours. Each sector has one bit of a byte.
_SECTORS = 8
_SECTOR_BIT = np.array([1 << sector for sector in range(_SECTORS)], np.uint8)
_SECTOR_AND_NEIGHBOURS = _SECTOR_BIT | np.roll(_SECTOR_BIT, 1) | np.roll(_SECTOR_BIT, -1)


def _sector(bearing: Floats) -> Indices:
    return np.asarray(np.round(bearing * _SECTORS / math.tau).astype(np.intp) % _SECTORS)


def _position(view: Viewpoint) -> Floats:
    return np.array([view.place.x, view.place.y])


class _Cells(NamedTuple):
    """Cells of the grid, with the distance and the bearing of each from one point."""

    indices: Indices
    distance_m: Floats
    bearing: Floats

    def where(self, keep: Flags) -> _Cells:
        """Return the cells whose flag is set."""
        return _Cells(self.indices[keep], self.distance_m[keep], self.bearing[keep])


class _Window(NamedTuple):
    """Rectangles of columns and rows; `right` and `top` are exclusive."""

    left: Indices
    bottom: Indices
    right: Indices
    top: Indices


class SeenFloor:
    """
    The cells of one search, as one robot knows them.

    :ivar row: the newest replicated state of the search.
    :ivar scanned: whether each image that showed new floor came with a scan of the obstacles.
    :ivar exhausted: whether the last plan found no viewpoint that could show more.
    """

    def __init__(self, row: SearchRow, floor: FloorGrid) -> None:
        self.row = row
        self.scanned = True
        self.exhausted = False
        self._grid = row.grid
        self._centres = centres(row.grid)
        self._wall_depths = lru_cache(CACHED_VIEWS_MAX)(
            lambda x_m, y_m, far_m: visibility.wall_depths(floor, np.array([x_m, y_m]), far_m)
        )
        # For each cell, whether it is floor that the log does not mark as seen.
        self._unseen = unpacked(row.grid, row.floor)
        # For each cell, how many images of this robot have shown it; at most IMAGES_MIN.
        self._image_counts = np.zeros(len(self._unseen), np.uint8)
        # For each cell, the bits of the sectors from which it is not tried again.
        self._tried_sectors = np.zeros(len(self._unseen), np.uint8)
        # The views that need not be added to `_tried_sectors`. This includes those from before a
        # restart, because it is unknown which cells stayed hidden from them.
        self._counted_views = set(row.views)
        # The waypoints from which no direction shows enough new floor.
        self._useless_waypoints: set[int] = set()

    def update(self, row: SearchRow) -> None:
        """Take the replicated state of the search."""
        unseen = unpacked(row.grid, row.floor) & ~unpacked(row.grid, row.seen)
        # The log marks floor as unseen again if an object on it was lost.
        unseen_again = unseen & ~self._unseen
        if unseen_again.any():
            self._count_views()
            self._image_counts[unseen_again] = 0
            self._tried_sectors[unseen_again] = 0
            self._useless_waypoints.clear()
        self.row = row
        self._unseen = unseen

    def see(self, view: FieldOfView, depths: Floats, scanned: bool) -> None:
        """Count an image for the cells that it shows."""
        around = self._unseen_around(view.position[:2], view.range_m)
        cells = around.indices[visibility.are_visible(depths, around.distance_m, around.bearing)]
        on_floor = np.pad(self._centres[cells], ((0, 0), (0, 1)))
        cells = cells[view.covers(on_floor)]
        self._image_counts[cells] += 1
        if len(cells) and not scanned:
            self.scanned = False

    def unreported_runs(self) -> tuple[tuple[int, int], ...]:
        """Return the cells that this robot has seen and the log lacks, as `ReportFloor.runs`."""
        unreported = self._unseen & (self._image_counts >= IMAGES_MIN)
        edges = np.flatnonzero(np.diff(unreported, prepend=False, append=False)).reshape(-1, 2)
        return tuple((first, end - first) for first, end in edges[:RUNS_MAX].tolist())

    # -- planning ----------------------------------------------------------------------------------

    def plan(self, choices: ViewpointChoices, others: Sequence[Viewpoint]) -> Viewpoint | None:
        """
        Return the viewpoint that shows most new floor for its time, and update `exhausted`.

        :param others: the viewpoints that other robots have taken for this search.
        """
        camera = choices.camera
        self._count_views()
        durations_s = self._durations_without_failed(choices)
        worth_m2 = self._worth_m2(others)
        near_m, far_m = camera.planned_range()
        waypoints = self._promising_waypoints(choices.points, durations_s, far_m)
        can_look = far_m > 0.0 and bool(np.isfinite(durations_s).any())
        self.exhausted = can_look and not waypoints

        best = None
        best_m2_per_s = 0.0
        for waypoint in waypoints[:RATED_MAX]:
            point = choices.points[waypoint]
            cells = self._visible(point, near_m, far_m, choices.discs)
            shown = self._shown_by_direction(cells, camera)
            enough = shown.sum(axis=1) * self._grid.cell**2 >= GAIN_MIN_M2
            if not enough.any():
                self._useless_waypoints.add(waypoint)
                continue
            gains_m2 = shown @ worth_m2[cells.indices]
            enough &= gains_m2 >= GAIN_MIN_M2 * NEAR_OTHERS_WEIGHT
            look_s = durations_s[waypoint] + _turns_rad(camera, point) / TURN_RADPS
            m2_per_s = np.where(enough, gains_m2 / look_s, 0.0)
            if m2_per_s.max() > best_m2_per_s:
                best = camera.viewpoint(point, float(DIRECTIONS[m2_per_s.argmax()]))
                best_m2_per_s = m2_per_s.max()
        return best

    def _count_views(self) -> None:
        """Mark the cells that new looks should have shown, but that are still unseen."""
        views = set(self.row.views)
        for view in views - self._counted_views:
            if view.result is LookResult.EMPTY:
                cells = self._expected(view)
                self._tried_sectors[cells.indices] |= _SECTOR_AND_NEIGHBOURS[_sector(cells.bearing)]
        self._counted_views = views

    def _durations_without_failed(self, choices: ViewpointChoices) -> Floats:
        """Return the durations of the looks; infinite near the failed looks of this robot."""
        durations_s = choices.durations_s.copy()
        for view in self.row.views:
            if not view.result.saw_place and view.robot == choices.camera.robot:
                distance_m, _ = visibility.polar(_position(view), choices.points)
                durations_s[distance_m < FAILED_RADIUS_M] = np.inf
        return durations_s

    def _worth_m2(self, others: Sequence[Viewpoint]) -> Floats:
        """Return the area of each cell, discounted where other robots are going to look."""
        worth_m2 = np.full(len(self._unseen), self._grid.cell**2)
        for view in others:
            worth_m2[self._visible(_position(view), 0.0, view.far).indices] *= NEAR_OTHERS_WEIGHT
            worth_m2[self._expected(view).indices] = 0.0
        return worth_m2

    def _promising_waypoints(self, points: Floats, durations_s: Floats, far_m: float) -> list[int]:
        """Return the free waypoints that may show new floor, nearest first."""
        waypoints = np.flatnonzero(np.isfinite(durations_s) & self._has_unseen(points, far_m))
        nearest_first = waypoints[durations_s[waypoints].argsort()].tolist()
        return [each for each in nearest_first if each not in self._useless_waypoints]

    def _shown_by_direction(self, cells: _Cells, camera: RobotCamera) -> Flags:
        """Return which cells the camera would show in each direction, [directions, cells]."""
        in_view = absolute_angle(DIRECTIONS[:, None] - cells.bearing) <= camera.planned_angle / 2
        tried = self._tried_sectors[cells.indices] & _SECTOR_BIT[_sector(cells.bearing)]
        return np.asarray(in_view & (tried == 0))

    # -- geometry ----------------------------------------------------------------------------------

    def _expected(self, view: Viewpoint) -> _Cells:
        """Return the unseen cells that a viewpoint should show."""
        cells = self._visible(_position(view), view.near, view.far)
        return cells.where(absolute_angle(cells.bearing - view.direction) <= view.angle / 2)

    def _visible(
        self, point: Floats, near_m: float, far_m: float, discs: Floats | None = None
    ) -> _Cells:
        """Return the unseen cells that are in line of sight, in any direction."""
        cells = self._unseen_around(point, far_m)
        if not len(cells.indices):
            return cells
        # The range is rounded up, so that similar ranges share an entry of the cache.
        depths = self._wall_depths(*point.tolist(), math.ceil(far_m))
        if discs is not None:
            depths = visibility.shadowed(depths, point, discs)
        unblocked = visibility.are_visible(depths, cells.distance_m, cells.bearing)
        return cells.where((cells.distance_m >= near_m) & unblocked)

    def _unseen_around(self, point: Floats, far_m: float) -> _Cells:
        """Return the cells within a distance that neither the log nor this robot has seen."""
        left, bottom, right, top = map(int, self._window(point, far_m))
        indices = np.add.outer(np.arange(bottom, top) * self._grid.columns, np.arange(left, right))
        indices = indices[self._unseen[indices] & (self._image_counts[indices] < IMAGES_MIN)]
        distance_m, bearing = visibility.polar(point, self._centres[indices])
        return _Cells(indices, distance_m, bearing).where(distance_m <= far_m)

    def _window(self, points: Floats, far_m: float) -> _Window:
        """Return the square around one point or around each of many, clipped to the grid."""
        grid = self._grid
        centre = (points - (grid.x, grid.y)) / grid.cell
        half_side = far_m / grid.cell
        size = grid.columns, grid.rows
        low, high = np.clip([centre - half_side, centre + half_side + 1], 0, size)
        left, bottom = low.astype(np.intp).T
        right, top = high.astype(np.intp).T
        return _Window(left, bottom, right, top)

    def _has_unseen(self, points: Floats, far_m: float) -> Flags:
        """Return which points have enough unseen floor in a square around them."""
        unseen = self._unseen.reshape(self._grid.rows, self._grid.columns)
        # In this summed-area table, the count of any rectangle follows from its four corners.
        sums = np.pad(unseen.cumsum(axis=0).cumsum(axis=1), (1, 0))
        left, bottom, right, top = self._window(points, far_m)
        count = sums[top, right] - sums[top, left] - sums[bottom, right] + sums[bottom, left]
        return np.asarray(count * self._grid.cell**2 >= GAIN_MIN_M2)


def _turns_rad(camera: RobotCamera, point: Floats) -> Floats:
    """Return how far a robot turns to drive to a point and then face each of the directions."""
    distance_m, course = visibility.polar(camera.position, point)
    on_arrival: Floats | float = camera.direction
    if distance_m > ON_THE_SPOT_M:
        on_arrival = camera.direction + (course - camera.heading)
    return absolute_angle(DIRECTIONS - on_arrival) + absolute_angle(on_arrival - camera.direction)
