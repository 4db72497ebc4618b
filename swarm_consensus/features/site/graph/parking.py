"""Chooses the waypoints on which robots can stay without being in the way."""

from __future__ import annotations

from collections.abc import Set

import numpy as np
from scipy.spatial import KDTree

from swarm_consensus.features.site.graph.waypoints import (
    BY_WALL,
    CORRIDOR,
    PASSAGE,
    UM_PER_M,
    WaypointGraph,
    to_um,
)

# The waypoints at the start and at the end of an edge.
_Edge = tuple[int, int]
# The way around a parked robot has at most this many edges.
_DETOUR_EDGES = 5
# Rounding can bring two waypoints this much nearer than the spacing.
_ROUNDING_UM = 2


def find_parking_spots(graph: WaypointGraph, kept: Set[int], *, corridors: bool) -> tuple[int, ...]:
    """
    Return spots along the walls, such that the other waypoints stay connected if all are in use.

    A parked robot closes each waypoint and edge within the spacing. Each spot keeps a way in and
    out, and the waypoints in `kept` and in passages stay open.
    """
    in_passages = np.flatnonzero(graph.kinds == PASSAGE).tolist()
    lot = _Lot(graph, {*kept, *in_passages})
    kinds = (BY_WALL, CORRIDOR) if corridors else (BY_WALL,)
    for kind in kinds:
        for waypoint in np.flatnonzero(graph.kinds == kind).tolist():
            lot.add_if_possible(waypoint)
    return tuple(lot.spots)


class _Lot:
    """The graph that remains while the spots chosen so far are in use."""

    def __init__(self, graph: WaypointGraph, kept: set[int]) -> None:
        self.spots: list[int] = []
        self._points_um = graph.offsets.tolist()
        self._tree = KDTree(graph.offsets)
        self._spacing_um = to_um(graph.spacing) - _ROUNDING_UM
        # Both ends of each edge that a parked robot closes are within this distance of it.
        self._reach_um = self._spacing_um + graph.lengths.max(initial=0.0) * UM_PER_M
        # The waypoints that no further spot may close.
        self._kept = kept
        # For each spot, the waypoints over which it is entered and left.
        self._driveways: dict[int, set[int]] = {}
        # The edges that are still open, by waypoint.
        self._successors: list[set[int]] = [set() for _ in self._points_um]
        self._predecessors: list[set[int]] = [set() for _ in self._points_um]
        for start, end in graph.edges.tolist():
            self._successors[start].add(end)
            self._predecessors[end].add(start)

    def add_if_possible(self, spot: int) -> None:
        """Make a waypoint a parking spot, unless a robot on it would be in the way."""
        if spot in self._kept:
            return
        near = self._tree.query_ball_point(self._points_um[spot], self._reach_um)
        closed = {waypoint for waypoint in near if self._touches(spot, waypoint, waypoint)}
        ways_in = self._predecessors[spot] - closed
        ways_out = self._successors[spot] - closed
        if closed & self._kept or not ways_in or not ways_out:
            return
        if self._closes_a_driveway(spot, near):
            return
        cut = self._edges_touching(spot, near)
        if not self._has_way_around(cut, closed):
            return

        for start, end in cut:
            self._successors[start].remove(end)
            self._predecessors[end].remove(start)
        driveways = {self._best_driveway(spot, ways_in), self._best_driveway(spot, ways_out)}
        self._driveways[spot] = driveways
        self._kept |= {spot, *driveways}
        self.spots.append(spot)

    def _edges_touching(self, spot: int, near: list[int]) -> set[_Edge]:
        return {
            (start, end)
            for start in near
            for end in self._successors[start]
            if self._touches(spot, start, end)
        }

    def _closes_a_driveway(self, spot: int, near: list[int]) -> bool:
        """Return whether a robot on a spot would block the way to an earlier spot."""
        return any(
            driveway in near and self._touches(spot, other, driveway)
            for other in near
            for driveway in self._driveways.get(other, ())
        )

    def _has_way_around(self, cut: set[_Edge], closed: set[int]) -> bool:
        """Return whether the open ends of the cut edges still reach each other on short paths."""
        ends = {waypoint for edge in cut for waypoint in edge} - closed
        if not _first_reaches_all(ends, self._successors, cut):
            return False
        reversed_cut = {(end, start) for start, end in cut}
        return _first_reaches_all(ends, self._predecessors, reversed_cut)

    def _best_driveway(self, spot: int, ways: set[int]) -> int:
        """Return the waypoint with most neighbours, which is the one farthest from the wall."""
        return min(
            ways, key=lambda way: (-len(self._successors[way]), self._square(spot, way), way)
        )

    def _square(self, a: int, b: int) -> int:
        """Return the squared distance between two waypoints."""
        ax, ay = self._points_um[a]
        bx, by = self._points_um[b]
        return int((bx - ax) ** 2 + (by - ay) ** 2)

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


def _first_reaches_all(ends: set[int], neighbours: list[set[int]], cut: set[_Edge]) -> bool:
    """Return whether the first of some waypoints has a short path to all others."""
    front = {min(ends)}
    reached = set(front)
    for _ in range(_DETOUR_EDGES):
        front = {b for a in front for b in neighbours[a] if (a, b) not in cut} - reached
        reached |= front
        if ends <= reached:
            return True
    return False
