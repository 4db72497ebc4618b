"""Distances and paths between any two points of a site."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cached_property, lru_cache
import math

import numpy as np
from numpy.typing import NDArray
from scipy.sparse import csr_matrix
from scipy.sparse.csgraph import connected_components, dijkstra
from scipy.spatial import KDTree

from swarm_consensus.core.geometry.types import Point
from swarm_consensus.features.site.graph.grid import FloorGrid, digest_of
from swarm_consensus.features.site.graph.parking import find_parking_spots
from swarm_consensus.features.site.graph.waypoints import WaypointGraph

# The memory for the searches towards recent goals.
_SEARCHES_BYTES = 32_000_000


class Roadmap:
    """A graph on its floor. Points join the graph on a straight line to a near waypoint."""

    def __init__(self, floor: FloorGrid, graph: WaypointGraph, radius: float) -> None:
        self.floor, self.graph, self.radius = floor, graph, radius
        self._tree = KDTree(graph.points)
        starts, ends = graph.edges.T
        self._reverse = csr_matrix((graph.lengths, (ends, starts)), (len(graph.points),) * 2)
        self._entries = lru_cache(4096)(self._find_entries)
        self._towards = lru_cache(_SEARCHES_BYTES // (12 * len(graph.points)) + 1)(self._search)

    @cached_property
    def digest(self) -> str:
        """A hash of the floor, the radius and the graph."""
        return digest_of(f'{self.floor.digest} {float(self.radius)} {self.graph.digest}'.encode())

    def reaches(self, point: Point) -> bool:
        """Return whether a point joins the graph; the robot need not fit exactly there."""
        return bool(self._entries(*point))

    def entries(self, point: Point) -> list[int]:
        """Return the waypoints at which a point joins the graph, nearest first."""
        return [waypoint for waypoint, _ in self._entries(*point)]

    def distance(self, a: Point, b: Point) -> float:
        """Return the length in m of the path from `a` to `b`, or infinity if there is none."""
        return self._best(a, b)[0]

    def distances_to(self, point: Point) -> NDArray[np.float64]:
        """Return the length of the path from each waypoint to a point, without caching it."""
        if not self.reaches(point):
            return np.full(len(self.graph.points), math.inf)
        return self._search(*point)[0][:-1]

    def waypoints_within(self, point: Point, radius: float) -> list[int]:
        """Return the waypoints within a straight distance of a point."""
        return list(self._tree.query_ball_point(point, radius))

    def farthest(self, goals: Iterable[Point]) -> float:
        """Return the longest path in m from a waypoint to its nearest goal; 0 if there is none."""
        ways = [self._towards(*each)[0] for each in goals if self.reaches(each)]
        nearest = np.min(ways or [np.zeros(1)], axis=0)
        return float(nearest[np.isfinite(nearest)].max())

    def path(self, a: Point, b: Point) -> list[Point] | None:
        """Return `a`, the waypoints on the way and `b`, or None if there is no path."""
        length, waypoint = self._best(a, b)
        if length == math.inf:
            return None
        points = [a]
        while 0 <= waypoint < len(self.graph.points):
            points.append(self._point(waypoint))
            waypoint = self._towards(*b)[1][waypoint]
        return [*points, b]

    def parking_spots(
        self, keep_free: Iterable[Point] = (), *, corridors: bool = False
    ) -> tuple[int, ...]:
        """
        Return waypoints on which robots can all stay at once.

        :param keep_free: locations, which remain free and reachable. Spots are in the regions of
            the locations, or else in the largest region.
        :param corridors: add spots in corridors that have several lanes, after the others.
        """
        kept: set[int] = set()
        regions = connected_components(self._reverse, connection='strong')[1]
        used = []
        for point in keep_free:
            kept.update(entry := self.entries(point)[:1])
            used += regions[entry].tolist()
            kept.update(self._tree.query_ball_point(point, 1.5 * self.graph.spacing + 1e-7))
        kept.update(
            np.flatnonzero(~np.isin(regions, used or np.bincount(regions).argmax())).tolist()
        )
        return find_parking_spots(self.graph, kept, corridors=corridors)

    def _point(self, waypoint: int) -> Point:
        x, y = self.graph.points[waypoint].tolist()
        return x, y

    def _best(self, a: Point, b: Point) -> tuple[float, int]:
        """Return the length of the shortest path, and its first waypoint or -1."""
        if not (self.reaches(a) and self.reaches(b)):
            return math.inf, -1
        direct = math.dist(a, b)
        if direct <= self.graph.spacing * (1 if self.graph.given else 6) and self._drivable(a, b):
            return direct, -1
        remaining = self._towards(*b)[0]
        return min((gap + float(remaining[each]), each) for each, gap in self._entries(*a))

    def _drivable(self, a: Point, b: Point) -> bool:
        """Return whether the robot fits on a line, or is no nearer to a wall than at its ends."""
        room = self.floor.clearance_along(a, b, self.radius) + 0.001
        if room >= self.radius:
            return True
        ends = min(self.floor.clearance(each, self.radius) for each in (a, b))
        return room >= ends and room > 0.001 and math.dist(a, b) <= 2 * self.graph.spacing

    def _find_entries(self, x: float, y: float) -> tuple[tuple[int, float], ...]:
        """Return the waypoints at which a point joins the graph, with their distances."""
        if not self.floor.contains((x, y)):
            return ()
        start: Point | None = x, y
        if self.floor.clearance((x, y), 0.002) < 0.002:
            # Localization errors can put a robot slightly inside a wall.
            steps = [(dx, dy) for dx in range(-2, 3) for dy in range(-2, 3)]
            steps.sort(key=lambda step: math.hypot(*step))
            near = ((x + dx * self.radius / 5, y + dy * self.radius / 5) for dx, dy in steps)
            start = next((at for at in near if self.floor.clearance(at, 0.002) >= 0.002), None)
        if start is None:
            return ()
        given = self.graph.given
        gaps, waypoints = self._tree.query((x, y), range(1, 129 if given else 17))
        entries: list[tuple[int, float]] = []
        for gap, waypoint in sorted(zip(gaps.tolist(), waypoints.tolist(), strict=True)):
            # Only the nearest waypoint of a route graph counts, or one-way edges could be skipped.
            if gap == math.inf or (entries and (given or gap > 2 * self.graph.spacing)):
                break
            if self._drivable(start, self._point(waypoint)):
                entries.append((waypoint, gap))
        return tuple(entries)

    def _search(self, x: float, y: float) -> tuple[NDArray[np.float64], NDArray[np.int32]]:
        """Return each waypoint's distance to a goal and its successor; the goal is an extra one."""
        waypoints, gaps = zip(*self._entries(x, y), strict=True)
        old, goal = self._reverse, len(self.graph.points)
        rows = np.concatenate((old.indptr, [old.nnz + len(gaps)]))
        matrix = csr_matrix(
            (np.append(old.data, gaps), np.append(old.indices, waypoints), rows), (goal + 1,) * 2
        )
        remaining, successors = dijkstra(matrix, indices=goal, return_predecessors=True)
        return remaining, successors
