"""Distances and paths between any two points of a site."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cached_property, lru_cache
import math
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray
from scipy.sparse.csgraph import connected_components
from scipy.spatial import KDTree

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid, digest_of
from swarm_consensus.features.fleet.site.graph.lanes import RouteLanes
from swarm_consensus.features.fleet.site.graph.outline import (
    RobotOutline,
    drive_radius_m,
    stand_radius_m,
)
from swarm_consensus.features.fleet.site.graph.paths import EdgeMatrix, PathTree
from swarm_consensus.features.fleet.site.graph.waypoints import TIGHT, WaypointGraph
from swarm_consensus.features.fleet.site.shape import RobotShape

# The memory for the searches towards recent goals.
_SEARCHES_BYTES = 32_000_000
# A search keeps a distance and a successor for each waypoint.
_SEARCH_BYTES_PER_WAYPOINT = 12
# The number of recent points whose entries are cached.
_CACHED_POINTS = 4096

# A path may be a straight line beside the graph if it is at most this many spacings long.
_SHORTCUT_SPACINGS = 6
_ROUTE_GRAPH_SHORTCUT_SPACINGS = 1
# The number of nearest waypoints that are tried as entries. Those of a route graph are often
# behind a wall, and those for a footprint may be copies of one tight waypoint.
_ENTRY_CANDIDATES = 16
_SPARSE_ENTRY_CANDIDATES = 128

# A line may lack this much clearance, because waypoints are rounded.
_TOLERANCE_M = 0.001
# A gap to the walls may be this much too small, because waypoints lie on a lattice.
LATTICE_M = 0.005
# A point with less clearance counts as inside a wall.
_IN_WALL_M = 0.002


class _Entry(NamedTuple):
    """A waypoint at which a point joins the graph, and the straight distance between them."""

    waypoint: int
    distance_m: float


class _BestPath(NamedTuple):
    """The length of a shortest path, and its first waypoint; None if it uses no waypoint."""

    length_m: float
    first_waypoint: int | None


class Roadmap:
    """
    A graph on its floor. Points join the graph on a straight line to a near waypoint.

    :param corners: the footprint of the robots; () for discs.
    :ivar radius: of the circle around a robot, in m.
    :ivar drive_radius: the distance from the walls that it needs to drive straight on, in m.
    :ivar stand_radius: the distance from the walls that it needs at a goal, in m.
    :ivar outline: None for a disc.
    :ivar lanes: None unless a route graph has speed limits or costs.
    """

    def __init__(
        self,
        floor: FloorGrid,
        graph: WaypointGraph,
        radius_m: float,
        corners: tuple[Point, ...] = (),
        lanes: RouteLanes | None = None,
    ) -> None:
        self.floor = floor
        self.graph = graph
        self.lanes = lanes
        self.shape = RobotShape(radius_m, corners)
        self.radius = radius_m
        self.drive_radius = drive_radius_m(self.shape)
        self.stand_radius = stand_radius_m(self.shape)
        self.outline = RobotOutline(self.shape) if corners else None
        self._tree = KDTree(graph.points)
        count = len(graph.points)
        # The edges are reversed, because a search begins at its goal.
        self._reverse = EdgeMatrix(graph, lanes, reverse=True)
        # The caches take x and y, because a caller's point may be a list, which has no hash.
        self._entries = lru_cache(_CACHED_POINTS)(self._find_entries)
        cached_searches = _SEARCHES_BYTES // (_SEARCH_BYTES_PER_WAYPOINT * count) + 1
        self._towards = lru_cache(cached_searches)(self._search)

    @cached_property
    def digest(self) -> str:
        """A hash of the floor, the size of the robots, the graph and its lanes."""
        text = f'{self.floor.digest} {self.shape.text()} {self.graph.digest}'
        return digest_of(text.encode(), self.lanes.digest.encode() if self.lanes else b'')

    @cached_property
    def regions(self) -> NDArray[np.int32]:
        """The region of each waypoint. Within one, each waypoint has a path to each other."""
        _, regions = connected_components(self._reverse.lengths_m, connection='strong')
        return np.asarray(regions)

    def with_graph(self, graph: WaypointGraph) -> Roadmap:
        """Return the roadmap of the same floor and robots with another graph."""
        return Roadmap(self.floor, graph, self.radius, self.shape.corners, self.lanes)

    def point(self, waypoint: int) -> Point:
        """Return the position of a waypoint."""
        x, y = self.graph.points[waypoint].tolist()
        return x, y

    def fits(self, point: Point) -> bool:
        """Return whether a robot can stand at a point. The map is exact only to within a cell."""
        room_m = self.stand_radius - self.floor.resolution / 2
        return self.floor.clearance(point, self.stand_radius) >= max(room_m, _IN_WALL_M)

    def has_room_to_turn(self, point: Point) -> bool:
        """Return whether a route may plan any turn at a point. This keeps a gap to the walls."""
        room_m = self.stand_radius - LATTICE_M
        return self.floor.clearance(point, room_m) >= room_m

    def can_turn_round(self, point: Point) -> bool:
        """Return whether a robot that is at a point can leave it in any direction."""
        return self.outline is None or self.floor.clearance(point, self.radius) >= self.radius

    def has_room_along(self, a: Point, b: Point) -> bool:
        """Return whether a robot can drive straight from one point to another."""
        room_m = self.floor.clearance_along(a, b, self.drive_radius)
        return room_m + _TOLERANCE_M >= self.drive_radius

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
        return self._search(*point).lengths_m[:-1]

    def waypoints_within(self, point: Point, radius_m: float) -> list[int]:
        """Return the waypoints within a straight distance of a point."""
        return list(self._tree.query_ball_point(point, radius_m))

    def farthest(self, goals: Iterable[Point]) -> float:
        """Return the longest path in m from a waypoint to its nearest goal; 0 if there is none."""
        by_goal_m = [self._towards(*goal).lengths_m for goal in goals if self.reaches(goal)]
        if not by_goal_m:
            return 0.0
        nearest_m = np.min(by_goal_m, axis=0)
        return float(nearest_m[np.isfinite(nearest_m)].max())

    def path(self, a: Point, b: Point) -> list[Point] | None:
        """Return `a`, the waypoints on the way and `b`, or None if there is no path."""
        length_m, waypoint = self._best(a, b)
        if length_m == math.inf:
            return None
        return [a, b] if waypoint is None else self.path_over(a, [waypoint], b)

    def path_over(self, a: Point, first_waypoints: list[int], b: Point) -> list[Point] | None:
        """Like `path`, for a robot that must begin with one of some waypoints."""
        if not (first_waypoints and self.reaches(b)):
            return None
        remaining_m, successors = self._towards(*b)
        waypoint = min(first_waypoints, key=lambda x: math.dist(a, self.point(x)) + remaining_m[x])
        if remaining_m[waypoint] == math.inf:
            return None
        goal = len(self.graph.points)
        points = [a]
        while waypoint != goal:
            points.append(self.point(waypoint))
            waypoint = int(successors[waypoint])
        return [*points, b]

    def nearest_that(
        self, point: Point, is_wanted: Callable[[int], bool], *, tight: bool = False
    ) -> list[int]:
        """
        Return the nearest wanted waypoint, and the other wanted ones within two spacings.

        :param tight: also try the waypoints on which a robot cannot turn round.
        """
        found: list[int] = []
        for waypoint, distance_m in self._nearest_waypoints(point):
            if found and distance_m > 2 * self.graph.spacing:
                break
            if (tight or self.graph.kinds[waypoint] != TIGHT) and is_wanted(waypoint):
                found.append(waypoint)
                if self.graph.is_route_graph:
                    # With more than the nearest waypoint, a robot could skip one-way edges.
                    break
        return found

    def _best(self, a: Point, b: Point) -> _BestPath:
        if not (self.reaches(a) and self.reaches(b)):
            return _BestPath(math.inf, None)
        straight_m = math.dist(a, b)
        is_route_graph = self.graph.is_route_graph
        spacings = _ROUTE_GRAPH_SHORTCUT_SPACINGS if is_route_graph else _SHORTCUT_SPACINGS
        is_near = straight_m <= self.graph.spacing * spacings
        if is_near and self._is_drivable(a, b) and self.can_turn_round(a):
            return _BestPath(straight_m, None)
        remaining_m = self._towards(*b).lengths_m
        length_m, first_waypoint = min(
            (distance_m + float(remaining_m[waypoint]), waypoint)
            for waypoint, distance_m in self._entries(*a)
        )
        return _BestPath(length_m, first_waypoint)

    def _is_drivable(self, a: Point, b: Point) -> bool:
        """Return whether the robot fits on a line, or is no nearer to a wall than at its ends."""
        room_m = self.floor.clearance_along(a, b, self.drive_radius) + _TOLERANCE_M
        if room_m >= self.drive_radius:
            return True
        at_ends_m = min(self.floor.clearance(end, self.drive_radius) for end in (a, b))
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

        def is_in_reach(waypoint: int) -> bool:
            return self._is_drivable(start, self.point(waypoint))

        found = self.nearest_that((x, y), is_in_reach)
        if not found and not self.can_turn_round(start):
            # This is good for a distance. A route must consider the heading; see exits.py.
            found = self.nearest_that((x, y), is_in_reach, tight=True)
        return tuple(_Entry(each, math.dist((x, y), self.point(each))) for each in found)

    def _nearest_waypoints(self, point: Point) -> list[_Entry]:
        is_sparse = self.graph.is_route_graph or self.outline is not None
        count = _SPARSE_ENTRY_CANDIDATES if is_sparse else _ENTRY_CANDIDATES
        distances_m, waypoints = self._tree.query(point, range(1, count + 1))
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

    def _search(self, x: float, y: float) -> PathTree:
        """Return the best paths from all waypoints to a goal that joins the graph."""
        waypoints, distances_m = zip(*self._entries(x, y), strict=True)
        return self._reverse.search(waypoints, distances_m)
