"""An occupancy grid as a round robot sees it: where it fits, and the shortest paths."""

from __future__ import annotations

from functools import lru_cache
import math

import numpy as np
from numpy.typing import NDArray
from scipy.ndimage import distance_transform_edt
from scipy.sparse import coo_matrix
from scipy.sparse.csgraph import dijkstra

from swarm_consensus.core.geometry.occupancy import FREE
from swarm_consensus.simulation.nav2.course import Place

# The radius of a robot, and the distance that its paths keep from walls.
RADIUS_M, CLEAR_M = 0.2, 0.35
# Spacing of the waypoints; less than 2 * CLEAR_M, so that no step crosses a wall.
SPACING_M = 0.2
# A path starts and ends at most this far from a waypoint, as with Nav2's default planner.
TOLERANCE_M = 0.5
GOALS_CACHED = 64


class DrivableFloor:
    """
    A map with its origin at the lower left corner.

    :param cells: the values of `nav_msgs/OccupancyGrid`, bottom row first.
    :raises ValueError: the cells are too large, or a robot fits nowhere.
    """

    def __init__(self, cells: NDArray[np.int8], cell_m: float) -> None:
        if not 0.0 < cell_m <= SPACING_M:
            raise ValueError(f'cell_m is {cell_m:g}, must be above 0 and at most {SPACING_M:g}')
        self._cell_m = cell_m
        self._clearance = distance_transform_edt(np.pad(cells == FREE, 1), cell_m)[1:-1, 1:-1]
        stride = int(SPACING_M / cell_m + 1e-6)
        free = self._clearance[::stride, ::stride] > CLEAR_M
        rows, columns = np.nonzero(free)
        if not len(rows):
            raise ValueError(f'the map has no free cell that is {CLEAR_M:g} m from all walls')
        self._points = (np.stack([columns, rows], axis=1) * stride + 0.5) * cell_m
        index = np.full((free.shape[0] + 1, free.shape[1] + 1), -1)
        index[rows, columns] = np.arange(len(rows))
        steps = (0, 1), (1, 0), (1, 1), (1, -1)
        ends = np.concatenate([index[rows + up, columns + right] for up, right in steps])
        starts, ends = np.tile(np.arange(len(rows)), len(steps))[ends >= 0], ends[ends >= 0]
        lengths = np.hypot(*(self._points[starts] - self._points[ends]).T)
        graph = coo_matrix((lengths, (starts, ends)), shape=(len(rows), len(rows))).tocsr()
        # For a goal, the next waypoint from each waypoint; negative at the goal or without a path.
        self._toward = lru_cache(GOALS_CACHED)(
            lambda goal: dijkstra(graph, False, goal, return_predecessors=True)[1]
        )

    def contains(self, place: Place) -> bool:
        """Return whether a position is within the bounds of the map."""
        rows, columns = self._clearance.shape
        return bool(0 <= place[0] / self._cell_m < columns and 0 <= place[1] / self._cell_m < rows)

    def fits(self, place: Place) -> bool:
        """Return whether a robot can stand at a position."""
        column, row = (int(each / self._cell_m) for each in place)
        return self.contains(place) and bool(self._clearance[row, column] >= RADIUS_M)

    def path(self, start: Place, goal: Place) -> list[Place] | None:
        """Return the start and the waypoints to the goal, or None if there is no path."""
        here, there = self._nearest(start), self._nearest(goal)
        if here is None or there is None or not self.fits(start):
            return None
        toward, route = self._toward(there), [here]
        while toward[route[-1]] >= 0:
            route.append(toward[route[-1]])
        if route[-1] != there:
            return None
        return [start, *map(tuple, self._points[route[1:] or route].tolist())]

    def _nearest(self, place: Place) -> int | None:
        nearest = int(np.square(self._points - place).sum(axis=1).argmin())
        return nearest if math.dist(self._points[nearest], place) <= TOLERANCE_M else None
