"""Chooses the waypoints on which robots can stay without being in the way."""

from __future__ import annotations

from collections.abc import Set

import numpy as np
from scipy.spatial import KDTree

from swarm_consensus.features.site.graph.waypoints import (
    BY_WALL,
    CORRIDOR,
    MICROMETRES,
    PASSAGE,
    WaypointGraph,
)

_Edge = tuple[int, int]
# The way around a parked robot has at most this many edges.
_DETOUR_EDGES = 5


def find_parking_spots(graph: WaypointGraph, kept: Set[int], *, corridors: bool) -> tuple[int, ...]:
    """
    Return spots along the walls, such that the other waypoints stay connected if all are in use.

    A parked robot closes each waypoint and edge within the spacing. Each spot keeps a way in and
    out, and the waypoints in `kept` and in passages stay open.
    """
    lot = _Lot(graph, {*kept, *np.flatnonzero(graph.kinds == PASSAGE).tolist()})
    kinds = (BY_WALL, CORRIDOR) if corridors else (BY_WALL,)
    candidates = np.concatenate([np.flatnonzero(graph.kinds == kind) for kind in kinds])
    return tuple(each for each in candidates.tolist() if lot.park(each))


class _Lot:
    """The graph that remains while the spots chosen so far are in use."""

    def __init__(self, graph: WaypointGraph, kept: set[int]) -> None:
        self._xy, self._tree = graph.offsets.tolist(), KDTree(graph.offsets)
        # Positions are rounded to micrometres.
        self._spacing = round(graph.spacing * MICROMETRES) - 2
        self._reach = self._spacing + graph.lengths.max(initial=0.0) * MICROMETRES
        self._kept = kept
        self._driveways: set[_Edge] = set()
        self._out: list[set[int]] = [set() for _ in self._xy]
        self._in: list[set[int]] = [set() for _ in self._xy]
        self._spots: set[int] = set()
        for a, b in graph.edges.tolist():
            self._out[a].add(b)
            self._in[b].add(a)

    def park(self, spot: int) -> bool:
        """Make a waypoint a parking spot if it can be one, and return whether it is."""
        if spot in self._kept:
            return False
        near = self._tree.query_ball_point(self._xy[spot], self._reach)
        closed = {each for each in near if self._touches(spot, each, each)}
        cut = {(a, b) for a in near for b in self._out[a] if self._touches(spot, a, b)}
        ways_in, ways_out = self._in[spot] - closed, self._out[spot] - closed
        if closed & self._kept or not (ways_in and ways_out):
            return False
        if any(
            (a, b) in self._driveways and self._touches(spot, a, b)
            for a in self._spots.intersection(near)
            for b in near
        ):
            return False
        ends = {each for edge in cut for each in edge} - closed
        back = {(b, a) for a, b in cut}
        if not (_connected(ends, self._out, cut) and _connected(ends, self._in, back)):
            return False
        for a, b in cut:
            self._out[a].remove(b)
            self._in[b].remove(a)
        for ways in (ways_in, ways_out):
            # The waypoint with most neighbours is the one farthest from the wall.
            way = min(
                ways, key=lambda each: (-len(self._out[each]), self._square(spot, each), each)
            )
            self._kept.add(way)
            self._driveways.add((spot, way))
        self._kept.add(spot)
        self._spots.add(spot)
        return True

    def _square(self, a: int, b: int) -> int:
        (ax, ay), (bx, by) = self._xy[a], self._xy[b]
        return int((bx - ax) ** 2 + (by - ay) ** 2)

    def _touches(self, spot: int, a: int, b: int) -> bool:
        """Return whether the line from `a` to `b` comes within the spacing of a spot."""
        first, second, base = self._square(spot, a), self._square(spot, b), self._square(a, b)
        if abs(first - second) >= base:
            return min(first, second) < self._spacing**2
        return 4 * first * base - (first + base - second) ** 2 < 4 * base * self._spacing**2


def _connected(ends: set[int], neighbours: list[set[int]], cut: set[_Edge]) -> bool:
    """Return whether the first of some waypoints has a short path to all others."""
    seen = front = {min(ends)}
    for _ in range(_DETOUR_EDGES):
        front = {b for a in front for b in neighbours[a] if (a, b) not in cut} - seen
        seen = seen | front
        if ends <= seen:
            return True
    return False
