"""
Paths around closed floor, and around robots that are lost or stand for long.

The rules are those of the planner of routes, so that a robot takes only work that it can reach. A
robot keeps half its clearance from an area, and may leave one only towards the nearest border. It
keeps the larger of two clearances from another robot.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import pairwise
import math

import numpy as np
from numpy.typing import NDArray
from scipy.sparse.csgraph import connected_components, dijkstra

from swarm_consensus.core.base.geometry.segments import (
    Ints,
    Mask,
    Segment,
    close_pairs,
    near_box,
    rows_of,
    same_as,
)
from swarm_consensus.core.base.geometry.types import Point, PointMm, point_to_mm
from swarm_consensus.core.base.units import MM_PER_M
from swarm_consensus.features.fleet.site.blockages import Blockage, BlockageKind, BlockedFloor
from swarm_consensus.features.fleet.site.graph.paths import EdgeMatrix
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap

# A robot that is already too near to a blockage may come up to this much nearer as it leaves.
_ALONG_MM = 30


class OpenFloor:
    """
    The part of a roadmap that a robot can use. Get it from `open_floor`.

    :ivar edges: the open edges; `reversed_edges` are for a search from a goal.
    :ivar regions: as those of a `Roadmap`.
    """

    def __init__(self, roadmap: Roadmap, blocked: BlockedFloor) -> None:
        graph = roadmap.graph
        self.blockages = blocked.blockages
        self._roadmap = roadmap
        self._clearance_mm = blocked.clearance_mm or graph.clearance_mm
        self._points = np.rint(graph.points * MM_PER_M).astype(np.int64)
        self._depths_m = self._depths_in_areas()
        open_graph = replace(graph, edges=graph.edges[self._open_edges()])
        self.edges = EdgeMatrix(open_graph, roadmap.lanes, reverse=False)
        self.reversed_edges = EdgeMatrix(open_graph, roadmap.lanes, reverse=True)
        _, self.regions = connected_components(self.edges.lengths_m, connection='strong')

    def covering(self, *path: Point) -> list[Blockage]:
        """Return the blockages that keep a robot from a point, or from the path over several."""
        steps = _steps_of(tuple(map(point_to_mm, path)))
        return [each for each in self.blockages if self._blocks(each, steps).any()]

    def usable(self, point: Point, waypoints: Sequence[int], *, leaving: bool) -> list[int]:
        """Return those of a point's waypoints over which a robot can leave it, or arrive at it."""
        at = rows_of([Segment.at(point_to_mm(point))])
        links = at.repeat(len(waypoints), axis=0)
        links[:, 2:] = self._points[list(waypoints)]
        is_open = np.ones(len(links), bool)
        for blockage in self.blockages:
            distance_mm = self._distance_mm(blockage)
            while leaving and distance_mm > 0 and _is_near(blockage, at, distance_mm).any():
                distance_mm -= _ALONG_MM
            if distance_mm > 0:
                is_open &= ~_is_near(blockage, links, distance_mm)
        depths_m = self._depths_m[list(waypoints)]
        is_open &= depths_m <= depths_m.min(initial=math.inf, where=is_open)
        return [waypoints[each] for each in np.flatnonzero(is_open).tolist()]

    def distances_from(self, point: Point) -> NDArray[np.float64]:
        """Return the length of the path to each waypoint; infinite if a robot cannot stay there."""
        lengths_m = self._search(point, leaving=True)
        return np.where(self._depths_m > 0.0, math.inf, lengths_m)

    def distances(self, start: Point, goals: Sequence[Point]) -> list[float]:
        """Return the length of the path to each goal; infinite if there is none."""
        from_start_m = self.distances_from(start)
        lengths_m = []
        for goal in goals:
            waypoints, links_m = self._links(goal, leaving=False)
            lengths_m.append(float((from_start_m[waypoints] + links_m).min(initial=math.inf)))
        return lengths_m

    def farthest(self, goals: Sequence[Point]) -> float:
        """Return the longest path in m from a waypoint to its nearest goal; 0 if there is none."""
        nearest_m = np.min([self._search(each, leaving=False) for each in goals], axis=0)
        return float(nearest_m[np.isfinite(nearest_m)].max(initial=0.0))

    def _links(self, point: Point, *, leaving: bool) -> tuple[list[int], list[float]]:
        entries = self._roadmap.entries(point)
        waypoints = self.usable(point, entries, leaving=leaving) if entries else []
        return waypoints, [math.dist(point, self._roadmap.point(each)) for each in waypoints]

    def _search(self, point: Point, *, leaving: bool) -> NDArray[np.float64]:
        waypoints, links_m = self._links(point, leaving=leaving)
        if not waypoints:
            return np.full(len(self._points), math.inf)
        edges = self.edges if leaving else self.reversed_edges
        return edges.search(waypoints, links_m).lengths_m[:-1]

    def _distance_mm(self, blockage: Blockage) -> int:
        """Return how far the robot's centre must stay from a blockage."""
        if blockage.kind is BlockageKind.AREA:
            return self._clearance_mm // 2
        return max(self._clearance_mm, blockage.clearance_mm)

    def _blocks(self, blockage: Blockage, segments: Ints) -> Mask:
        return _is_near(blockage, segments, self._distance_mm(blockage))

    def _inside(self, blockage: Blockage) -> Mask:
        """Return the waypoints in an area; none for another kind of blockage."""
        if blockage.kind is not BlockageKind.AREA:
            return np.zeros(len(self._points), bool)
        return self._blocks(blockage, np.tile(self._points, 2))

    def _depths_in_areas(self) -> NDArray[np.float64]:
        """Return the length of the path from each waypoint out of all areas."""
        inside = np.any([self._inside(each) for each in self.blockages], axis=0)
        if inside.all():
            return np.full(len(inside), math.inf)
        edges = EdgeMatrix(self._roadmap.graph, None, reverse=True)
        return np.asarray(dijkstra(edges.lengths_m, indices=np.flatnonzero(~inside), min_only=True))

    def _open_edges(self) -> Mask:
        edges = self._roadmap.graph.edges
        starts, ends = edges.T
        segments = self._points[edges].reshape(-1, 4)
        leads_out = self._depths_m[ends] < self._depths_m[starts]
        is_open = np.ones(len(edges), bool)
        for blockage in self.blockages:
            leaves = leads_out & self._inside(blockage)[starts]
            is_open &= leaves | ~self._blocks(blockage, segments)
        return is_open


@lru_cache(8)
def open_floor(roadmap: Roadmap, blocked: BlockedFloor) -> OpenFloor:
    """Return the open floor; the features of a robot share it."""
    return OpenFloor(roadmap, blocked)


def _is_near(blockage: Blockage, segments: Ints, distance_mm: int) -> Mask:
    """Return which segments (rows) come within a distance of a blockage, or are its edge."""
    points = blockage.points
    if blockage.kind is BlockageKind.AREA:
        return near_box(segments, points[0], points[1], distance_mm)
    if blockage.kind is BlockageKind.EDGE:
        return same_as(segments, points[0], points[1])
    near, _ = close_pairs(segments, _steps_of(points), distance_mm)
    return np.isin(np.arange(len(segments)), near)


def _steps_of(points: Sequence[PointMm]) -> Ints:
    """Return the segments of a path, beginning with one of length 0 on its first point."""
    return rows_of(Segment.between(*each) for each in pairwise((points[0], *points)))
