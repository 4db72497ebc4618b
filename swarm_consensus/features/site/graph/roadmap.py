"""Distances and paths between any two points of a site."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cached_property, lru_cache
import math
from typing import NamedTuple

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
# A search keeps a distance and a successor for each waypoint.
_SEARCH_BYTES_PER_WAYPOINT = 12
# The number of recent points whose entries are cached.
_CACHED_POINTS = 4096

# A path may be a straight line beside the graph if it is at most this many spacings long.
_SHORTCUT_SPACINGS = 6
_ROUTE_GRAPH_SHORTCUT_SPACINGS = 1
# The number of nearest waypoints that are tried as entries. A route graph is sparse, so its
# nearest waypoints are often behind a wall.
_ENTRY_CANDIDATES = 16
_ROUTE_GRAPH_ENTRY_CANDIDATES = 128
# No robot parks within this many spacings of a location.
_LOCATION_SPACINGS = 1.5

# A line may lack this much clearance, because waypoints are rounded.
_TOLERANCE_M = 0.001
# A point with less clearance counts as inside a wall.
_IN_WALL_M = 0.002


class _Entry(NamedTuple):
    """A waypoint at which a point joins the graph, and the straight distance between them."""

    waypoint: int
    distance_m: float


class _PathsToGoal(NamedTuple):
    """The result of a search. The goal is one more node, after the waypoints."""

    remaining_m: NDArray[np.float64]
    successors: NDArray[np.int32]


class _BestPath(NamedTuple):
    """The length of a shortest path, and its first waypoint; None if it uses no waypoint."""

    length_m: float
    first_waypoint: int | None


class Roadmap:
    """
    A graph on its floor. Points join the graph on a straight line to a near waypoint.

    :ivar radius: the radius of the robots in m.
    """

    def __init__(self, floor: FloorGrid, graph: WaypointGraph, radius_m: float) -> None:
        self.floor = floor
        self.graph = graph
        self.radius = radius_m
        self._tree = KDTree(graph.points)
        count = len(graph.points)
        starts, ends = graph.edges.T
        # The edges are reversed, because a search begins at its goal.
        self._reverse = csr_matrix((graph.lengths, (ends, starts)), shape=(count, count))
        # The caches take x and y, because a caller's point may be a list, which has no hash.
        self._entries = lru_cache(_CACHED_POINTS)(self._find_entries)
        cached_searches = _SEARCHES_BYTES // (_SEARCH_BYTES_PER_WAYPOINT * count) + 1
        self._towards = lru_cache(cached_searches)(self._search)

    @cached_property
    def digest(self) -> str:
        """A hash of the floor, the radius and the graph."""
        return digest_of(f'{self.floor.digest} {float(self.radius)} {self.graph.digest}'.encode())

    def reaches(self, point: Point) -> bool:
        """Return whether a point joins the graph; the robot need not fit exactly there."""
        return bool(self._entries(*point))

    def entries(self, point: Point) -> list[int]:
        """Return the waypoints at which a point joins the graph, nearest first."""
        return [entry.waypoint for entry in self._entries(*point)]

    def distance(self, a: Point, b: Point) -> float:
        """Return the length in m of the path from `a` to `b`, or infinity if there is none."""
        return self._best(a, b).length_m

    def distances_to(self, point: Point) -> NDArray[np.float64]:
        """Return the length of the path from each waypoint to a point, without caching it."""
        if not self.reaches(point):
            return np.full(len(self.graph.points), math.inf)
        return self._search(*point).remaining_m[:-1]

    def waypoints_within(self, point: Point, radius_m: float) -> list[int]:
        """Return the waypoints within a straight distance of a point."""
        return list(self._tree.query_ball_point(point, radius_m))

    def farthest(self, goals: Iterable[Point]) -> float:
        """Return the longest path in m from a waypoint to its nearest goal; 0 if there is none."""
        by_goal_m = [self._towards(*goal).remaining_m for goal in goals if self.reaches(goal)]
        if not by_goal_m:
            return 0.0
        nearest_m = np.min(by_goal_m, axis=0)
        return float(nearest_m[np.isfinite(nearest_m)].max())

    def path(self, a: Point, b: Point) -> list[Point] | None:
        """Return `a`, the waypoints on the way and `b`, or None if there is no path."""
        length_m, waypoint = self._best(a, b)
        if length_m == math.inf:
            return None
        if waypoint is None:
            return [a, b]
        successors = self._towards(*b).successors
        goal = len(self.graph.points)
        points = [a]
        while waypoint != goal:
            points.append(self._point(waypoint))
            waypoint = int(successors[waypoint])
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
        _, regions = connected_components(self._reverse, connection='strong')
        # The addition includes the waypoints at exactly that distance, despite rounding.
        around_m = _LOCATION_SPACINGS * self.graph.spacing + 1e-7
        kept: set[int] = set()
        used_regions = []
        for point in keep_free:
            kept.update(self.waypoints_within(point, around_m))
            if entries := self.entries(point):
                kept.add(entries[0])
                used_regions.append(regions[entries[0]])
        if not used_regions:
            used_regions.append(np.bincount(regions).argmax())
        kept.update(np.flatnonzero(~np.isin(regions, used_regions)).tolist())
        return find_parking_spots(self.graph, kept, corridors=corridors)

    def _point(self, waypoint: int) -> Point:
        x, y = self.graph.points[waypoint].tolist()
        return x, y

    def _best(self, a: Point, b: Point) -> _BestPath:
        if not (self.reaches(a) and self.reaches(b)):
            return _BestPath(math.inf, None)
        straight_m = math.dist(a, b)
        is_route_graph = self.graph.is_route_graph
        spacings = _ROUTE_GRAPH_SHORTCUT_SPACINGS if is_route_graph else _SHORTCUT_SPACINGS
        if straight_m <= self.graph.spacing * spacings and self._is_drivable(a, b):
            return _BestPath(straight_m, None)
        remaining_m = self._towards(*b).remaining_m
        length_m, first_waypoint = min(
            (distance_m + float(remaining_m[waypoint]), waypoint)
            for waypoint, distance_m in self._entries(*a)
        )
        return _BestPath(length_m, first_waypoint)

    def _is_drivable(self, a: Point, b: Point) -> bool:
        """Return whether the robot fits on a line, or is no nearer to a wall than at its ends."""
        room_m = self.floor.clearance_along(a, b, self.radius) + _TOLERANCE_M
        if room_m >= self.radius:
            return True
        at_ends_m = min(self.floor.clearance(end, self.radius) for end in (a, b))
        touches_wall = room_m <= _TOLERANCE_M
        is_short = math.dist(a, b) <= 2 * self.graph.spacing
        return room_m >= at_ends_m and is_short and not touches_wall

    def _find_entries(self, x: float, y: float) -> tuple[_Entry, ...]:
        """Return the waypoints at which a point joins the graph, nearest first."""
        if not self.floor.contains((x, y)):
            return ()
        start = self._out_of_wall(x, y)
        if start is None:
            return ()
        is_route_graph = self.graph.is_route_graph
        entries: list[_Entry] = []
        for candidate in self._nearest_waypoints(x, y):
            if entries and candidate.distance_m > 2 * self.graph.spacing:
                break
            if self._is_drivable(start, self._point(candidate.waypoint)):
                entries.append(candidate)
                if is_route_graph:
                    # With more than the nearest waypoint, a robot could skip one-way edges.
                    break
        return tuple(entries)

    def _nearest_waypoints(self, x: float, y: float) -> list[_Entry]:
        count = _ROUTE_GRAPH_ENTRY_CANDIDATES if self.graph.is_route_graph else _ENTRY_CANDIDATES
        distances_m, waypoints = self._tree.query((x, y), range(1, count + 1))
        nearest_first = sorted(zip(distances_m.tolist(), waypoints.tolist(), strict=True))
        # If the graph has fewer waypoints, the tree fills the result with infinite distances.
        return [
            _Entry(waypoint, distance_m)
            for distance_m, waypoint in nearest_first
            if distance_m != math.inf
        ]

    def _out_of_wall(self, x: float, y: float) -> Point | None:
        """Return a point, or a free one beside it: localization can put a robot into a wall."""
        if not self._is_in_wall((x, y)):
            return x, y
        steps = [(dx, dy) for dx in range(-2, 3) for dy in range(-2, 3)]
        for dx, dy in sorted(steps, key=lambda step: math.hypot(*step)):
            beside = x + dx * self.radius / 5, y + dy * self.radius / 5
            if not self._is_in_wall(beside):
                return beside
        return None

    def _is_in_wall(self, point: Point) -> bool:
        return self.floor.clearance(point, _IN_WALL_M) < _IN_WALL_M

    def _search(self, x: float, y: float) -> _PathsToGoal:
        """Return the shortest paths from all waypoints to a goal that joins the graph."""
        waypoints, distances_m = zip(*self._entries(x, y), strict=True)
        reverse = self._reverse
        goal = len(self.graph.points)
        # The goal is one more row of the matrix, with an edge for each of its entries.
        lengths_m = np.append(reverse.data, distances_m)
        columns = np.append(reverse.indices, waypoints)
        row_starts = np.concatenate((reverse.indptr, [reverse.nnz + len(waypoints)]))
        matrix = csr_matrix((lengths_m, columns, row_starts), shape=(goal + 1, goal + 1))
        remaining_m, successors = dijkstra(matrix, indices=goal, return_predecessors=True)
        return _PathsToGoal(remaining_m, successors)
