"""Tests whether a parked robot would be in the way, and keeps the graph that remains open."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from itertools import pairwise
from typing import NamedTuple

from scipy.spatial import KDTree

from swarm_consensus.features.fleet.site.graph.waypoints import UM_PER_M, WaypointGraph, to_um

# The waypoints at the start and at the end of an edge.
Edge = tuple[int, int]
# x and y in whole micrometres, in the frame of the graph.
PointUm = tuple[int, int]
# Rounding can bring two waypoints this much nearer than the spacing.
_ROUNDING_UM = 2


class Hindrance(NamedTuple):
    """
    How much a parked robot may hinder the others.

    :param detour_edges: the way around it may have this many edges.
    :param lost_waypoints: it may cut off corners of the graph with this many waypoints each.
    """

    detour_edges: int
    lost_waypoints: int = 0


class ParkingLot:
    """
    The graph that remains while the spots chosen so far are in use.

    A parked robot closes each waypoint and edge within the spacing. Each spot keeps a *driveway* in
    and out, and the open waypoints stay connected.

    :ivar points_um: the waypoints of the graph, and then those that were added.
    :ivar added_edges: the edges that were added to the graph.
    :ivar kept: the waypoints that no spot may close; set by the caller.
    """

    def __init__(self, graph: WaypointGraph) -> None:
        self.points_um: list[PointUm] = [(x, y) for x, y in graph.offsets.tolist()]
        self.added_edges: list[Edge] = []
        self.kept: set[int] = set()
        self._tree = KDTree(graph.offsets)
        self._spacing_um = to_um(graph.spacing) - _ROUNDING_UM
        self._longest_um = graph.lengths.max(initial=0.0) * UM_PER_M
        # The edges that no spot may close, by their start. A spot has an edge to itself.
        self._protected: dict[int, set[int]] = defaultdict(set)
        self._driveway_ends: set[int] = set()
        # The edges that are still open, by waypoint.
        self._successors: dict[int, set[int]] = defaultdict(set)
        self._predecessors: dict[int, set[int]] = defaultdict(set)
        self._open((start, end) for start, end in graph.edges.tolist())

    def neighbours(self, waypoint: int) -> set[int]:
        """Return the waypoints that have an open edge to or from one."""
        return self._successors[waypoint] | self._predecessors[waypoint]

    def add(self, spot: int, allowed: Hindrance) -> bool:
        """Make a waypoint a spot, unless it would hinder too much; return whether it is one."""
        if spot in self.kept or spot in self._protected:
            return False
        near = self._near(spot)
        closed = {waypoint for waypoint in near if self._touches(spot, waypoint, waypoint)}
        if closed & self.kept or self._edges_touching(spot, near, self._protected):
            return False
        cut = self._edges_touching(spot, near, self._successors)
        if allowed.lost_waypoints:
            lost = self._cut_off(cut, closed, allowed.lost_waypoints)
            closed |= lost
            cut |= {(start, end) for start in lost for end in self._successors[start]}
        driveways = [
            self._driveway(spot, closed, links) for links in (self._predecessors, self._successors)
        ]
        if not all(driveways) or not self._has_way_around(cut, closed, allowed.detour_edges):
            return False
        self._close(cut)
        for driveway in driveways:
            self._driveway_ends.add(driveway[-1])
            for start, end in pairwise((spot, *driveway)):
                self._protected[start].add(end)
        return True

    def add_point(
        self, point_um: PointUm, entries: Iterable[int], bypass: Iterable[Edge], allowed: Hindrance
    ) -> int | None:
        """
        Like `add`, for a point beside the graph. Return its waypoint; None changes nothing.

        :param entries: the waypoints to which the point has a free line.
        :param bypass: further free lines, on which other robots can pass the point.
        """
        spot = len(self.points_um)
        self.points_um.append(point_um)
        edges = [edge for entry in entries for edge in ((spot, entry), (entry, spot))]
        edges += [(start, end) for start, end in bypass if end not in self._successors[start]]
        for start, end in edges:
            self._longest_um = max(self._longest_um, self._square(start, end) ** 0.5)
        edges = [edge for edge in edges if not self._is_closed(edge)]
        self._open(edges)
        if self.add(spot, allowed):
            self.added_edges += edges
            return spot
        self._close(edges)
        self.points_um.pop()
        return None

    def _is_closed(self, edge: Edge) -> bool:
        """Return whether a robot on an earlier spot would close an edge."""
        start, end = edge
        spots = (each for each in self._near(start) if each in self._protected.get(each, ()))
        return any(self._touches(spot, start, end) for spot in spots)

    def _open(self, edges: Iterable[Edge]) -> None:
        for start, end in edges:
            self._successors[start].add(end)
            self._predecessors[end].add(start)

    def _close(self, edges: Iterable[Edge]) -> None:
        for start, end in edges:
            self._successors[start].remove(end)
            self._predecessors[end].remove(start)

    def _near(self, waypoint: int) -> list[int]:
        """Return the ends of all edges that a robot on a waypoint may close."""
        reach_um = self._spacing_um + self._longest_um
        near: list[int] = self._tree.query_ball_point(self.points_um[waypoint], reach_um)
        added = range(self._tree.n, len(self.points_um))
        return near + [each for each in added if self._square(waypoint, each) <= reach_um**2]

    def _edges_touching(self, spot: int, near: list[int], links: dict[int, set[int]]) -> set[Edge]:
        return {
            (start, end)
            for start in near
            for end in links.get(start, ())
            if self._touches(spot, start, end)
        }

    def _cut_off(self, cut: set[Edge], closed: set[int], size_max: int) -> set[int]:
        """Return the small parts of the graph that are not needed, and only cut edges reach."""
        lost: set[int] = set()
        for end in {waypoint for edge in cut for waypoint in edge} - closed:
            part = {end}
            front = {end}
            while front and len(part) <= size_max:
                edges = ((a, b) for a in front for b in self.neighbours(a))
                front = {b for a, b in edges if (a, b) not in cut and (b, a) not in cut} - part
                part |= front
            if len(part) <= size_max and not (part & self.kept or part & self._driveway_ends):
                lost |= part
        return lost

    def _driveway(self, spot: int, closed: set[int], links: dict[int, set[int]]) -> list[int]:
        """Return the fewest waypoints from a spot to an open one; [] if there is no such way."""
        ways = {spot: [spot]}
        front = [spot]
        while front:
            reached = {
                end: [*ways[start], end]
                for start in front
                for end in links[start]
                if end not in ways
            }
            if exits := reached.keys() - closed:
                # The waypoint with most neighbours is the one farthest from the wall.
                best = min(
                    exits, key=lambda x: (-len(self._successors[x]), self._square(spot, x), x)
                )
                return reached[best]
            ways |= reached
            front = sorted(reached)
        return []

    def _has_way_around(self, cut: set[Edge], closed: set[int], edges_max: int) -> bool:
        """Return whether the open ends of the cut edges still reach each other on short paths."""
        ends = {waypoint for edge in cut for waypoint in edge} - closed
        if not _first_reaches_all(ends, self._successors, cut, edges_max):
            return False
        reversed_cut = {(end, start) for start, end in cut}
        return _first_reaches_all(ends, self._predecessors, reversed_cut, edges_max)

    def _square(self, a: int, b: int) -> int:
        """Return the squared distance between two waypoints."""
        ax, ay = self.points_um[a]
        bx, by = self.points_um[b]
        return (bx - ax) ** 2 + (by - ay) ** 2

    def _touches(self, spot: int, a: int, b: int) -> bool:
        """Return whether the line from `a` to `b` comes within the spacing of a spot."""
        # These are the squared sides of a triangle, so all arithmetic is exact.
        to_a = self._square(spot, a)
        to_b = self._square(spot, b)
        line = self._square(a, b)
        limit = self._spacing_um**2
        is_nearest_at_an_end = abs(to_a - to_b) >= line
        if is_nearest_at_an_end:
            return min(to_a, to_b) < limit
        # By Heron's formula, the left side is 4 * line times the squared height over the line.
        return 4 * to_a * line - (to_a + line - to_b) ** 2 < 4 * line * limit


def _first_reaches_all(
    ends: set[int], neighbours: dict[int, set[int]], cut: set[Edge], edges_max: int
) -> bool:
    """Return whether the first of some waypoints has a short path to all others."""
    front = {min(ends)}
    reached = set(front)
    for _ in range(edges_max):
        front = {b for a in front for b in neighbours[a] if (a, b) not in cut} - reached
        reached |= front
        if ends <= reached:
            return True
    return False
