"""The site's graph in the table's millimetres, and which of its parts exclude each other."""

from __future__ import annotations

from collections.abc import Iterable
from copy import copy
from functools import lru_cache
import math
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray
from scipy.sparse import csr_matrix
from scipy.sparse.csgraph import dijkstra
from scipy.spatial import KDTree

from swarm_consensus.core.base.geometry.segments import Segment, close_pairs
from swarm_consensus.core.base.geometry.types import PointMm, point_to_metres
from swarm_consensus.core.base.units import MM_PER_M
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.site.graph.curves import wall_room_m
from swarm_consensus.features.fleet.site.graph.lanes import PLAIN_LANE, LaneRule
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap

# A piece of floor: the number of a waypoint or an edge, or a segment that is not in the graph.
Part = int | Segment
# The cost in mm of driving over each numbered part. Infinity forbids the part.
Weights = NDArray[np.float64]

# This keeps every weight positive, so that multiplying it by infinity gives infinity.
_LENGTH_MIN_MM = 0.001
# `near` computes all parts within this many clearances at once.
_BATCH_CLEARANCES = 3
# A step may come this much nearer to a wall than it should.
_GRAZING_M = 0.02
_CACHED_SEGMENTS = 4096
_CACHED_CLEARANCES = 16


@value
class GraphLink:
    """A straight move to `node` over the floor `part`. `dx` and `dy` are its unit direction."""

    node: int
    part: Part
    length_mm: float
    dx: float
    dy: float
    lane: LaneRule


def link_between(
    start: PointMm, end: PointMm, *, node: int, part: Part, lane: LaneRule = PLAIN_LANE
) -> GraphLink:
    """Return the link to the node at `end`."""
    start_x, start_y = start
    end_x, end_y = end
    # A link between equal points has no direction, and must not divide by zero.
    length_mm = math.dist(start, end) or 1.0
    dx = (end_x - start_x) / length_mm
    dy = (end_y - start_y) / length_mm
    return GraphLink(node=node, part=part, length_mm=length_mm, dx=dx, dy=dy, lane=lane)


class ShortestPaths(NamedTuple):
    """For each waypoint, the cost to the nearest target, and the next waypoint on the way there."""

    remaining_mm: list[float]
    # Negative at a target, and where there is no path.
    successors: NDArray[np.int32]


class PlannerGraph:
    """
    Numbers the waypoints and then the edges. Both directions of an edge have one number.

    :ivar clearance: two parts that are nearer than this many mm exclude each other.
    :ivar site_clearance: the clearance for which the waypoints were placed.
    :ivar segments: the floor of each part, one in each row.
    :ivar numbers: the number of each part, by its two ends. Both ends of a waypoint are equal.
    :ivar links: the links that leave each waypoint.
    """

    def __init__(self, roadmap: Roadmap) -> None:
        graph = roadmap.graph
        points = np.rint(graph.points * MM_PER_M).astype(np.int64)
        count = len(points)
        two_way_edges, edge_numbers = np.unique(np.sort(graph.edges), axis=0, return_inverse=True)
        edge_parts = edge_numbers.ravel() + count

        self._lanes = roadmap.lanes
        self._floor = roadmap.floor
        self._wall_room_m = wall_room_m(roadmap)
        self.site_clearance = graph.clearance_mm
        self.clearance = self.site_clearance
        self.points: list[PointMm] = [(x, y) for x, y in points.tolist()]
        self.segments = np.concatenate([np.tile(points, 2), points[two_way_edges].reshape(-1, 4)])
        self.numbers = {(point, point): number for number, point in enumerate(self.points)}
        self.links: list[list[GraphLink]] = [[] for _ in self.points]
        # The rule of each edge, in the order of the graph.
        lanes = []
        for (source, target), part in zip(graph.edges.tolist(), edge_parts.tolist(), strict=True):
            start = self.points[source]
            end = self.points[target]
            self.numbers[start, end] = part
            self.numbers[end, start] = part
            link = link_between(start, end, node=target, part=part, lane=self.lane(start, end))
            self.links[source].append(link)
            lanes.append(link.lane)
        starts, ends = np.hsplit(self.segments, 2)
        self.lengths_mm: Weights = np.hypot(*(ends - starts).T) + _LENGTH_MIN_MM

        # The part of each edge, with the edges reversed, because searches begin at their targets.
        sources, targets = graph.edges.T
        self._reverse_parts = csr_matrix((edge_parts, (targets, sources)), shape=(count, count))
        # These two follow the entries of that matrix. The factors are set by `at_speed`.
        self._reverse_lanes = [lanes[each] for each in np.lexsort((sources, targets)).tolist()]
        self._factors: Weights | float = 1.0
        self._centres = KDTree((starts + ends) / 2)
        # No part extends further than this from its centre.
        self._extent_mm = self.lengths_mm.max() / 2 + 1
        self._near: dict[int, list[int]] = {}
        self.touching = lru_cache(_CACHED_SEGMENTS)(self._touching)
        self.grazes_wall = lru_cache(_CACHED_SEGMENTS)(self._grazes_wall)
        self.for_clearance = lru_cache(_CACHED_CLEARANCES)(self._for_clearance)

    def lane(self, start: PointMm, end: PointMm) -> LaneRule:
        """Return the speed limit and the cost of a step."""
        if self._lanes is None:
            return PLAIN_LANE
        return self._lanes.rule(point_to_metres(start), point_to_metres(end))

    def at_speed(self, speed_mps: float) -> PlannerGraph:
        """Return the graph whose paths count the limits and costs for a robot's top speed."""
        if self._lanes is None:
            return self
        other = copy(self)
        other._factors = np.array([lane.factor(speed_mps) for lane in self._reverse_lanes])
        return other

    def near(self, part: int) -> list[int]:
        """Return the parts that a part excludes."""
        if part not in self._near:
            self._compute_near_around(part)
        return self._near[part]

    def around(self, part: int) -> list[int]:
        """Return the neighbourhood of a part, which is worth computing in one batch."""
        radius_mm = _BATCH_CLEARANCES * self.clearance
        return list(self._centres.query_ball_point(self._centres.data[part], radius_mm))

    def parts_under(self, segments: Iterable[Segment], clearance_mm: int = 0) -> list[int]:
        """Return the parts that a robot on the segments excludes, with at least our clearance."""
        clearance_mm = max(clearance_mm, self.clearance)
        return [part for segment in segments for part in self.touching(segment, clearance_mm)]

    def shortest_paths(self, targets: list[int], weights: Weights) -> ShortestPaths:
        """Return the cheapest path from each waypoint to any of the targets."""
        parts = self._reverse_parts
        costs = weights[parts.data] * self._factors
        matrix = csr_matrix((costs, parts.indices, parts.indptr), parts.shape)
        remaining_mm, successors, _ = dijkstra(
            matrix, indices=targets, min_only=True, return_predecessors=True
        )
        return ShortestPaths(remaining_mm.tolist(), successors)

    def _grazes_wall(self, start: PointMm, end: PointMm) -> bool:
        """Return whether a step comes too near to a wall, and nearer than its ends are."""
        ends = point_to_metres(start), point_to_metres(end)
        room_m = self._wall_room_m
        least_m = self._floor.clearance_along(*ends, room_m) + _GRAZING_M
        return least_m < room_m and all(least_m < self._floor.clearance(x, room_m) for x in ends)

    def _for_clearance(self, clearance_mm: int) -> PlannerGraph:
        """Return the graph as a robot with another clearance sees it. The arrays are shared."""
        if clearance_mm == self.clearance:
            return self
        other = copy(self)
        other.clearance = clearance_mm
        other._near = {}
        return other

    def _compute_near_around(self, part: int) -> None:
        """Fill the cache for a whole neighbourhood, which is much cheaper than part by part."""
        centre = self._centres.data[part]
        radius_mm = _BATCH_CLEARANCES * self.clearance
        batch = [each for each in self.around(part) if each not in self._near]
        others = self._candidates(centre, radius_mm + self._extent_mm + self.clearance)
        in_batch, in_others = close_pairs(
            self.segments[batch], self.segments[others], self.clearance
        )
        for index, each in enumerate(batch):
            self._near[each] = others[in_others[in_batch == index]].tolist()

    def _candidates(self, centre: NDArray[np.float64], radius_mm: float) -> NDArray[np.int64]:
        """Return all parts that may reach into a circle."""
        found = self._centres.query_ball_point(centre, radius_mm + self._extent_mm)
        return np.array(found, np.int64)

    def _touching(self, segment: Segment, clearance_mm: int) -> list[int]:
        """Return the parts that a segment excludes. The segment need not be in the graph."""
        start = segment.start_x, segment.start_y
        end = segment.end_x, segment.end_y
        others = self._candidates(np.add(start, end) / 2, math.dist(start, end) / 2 + clearance_mm)
        _, found = close_pairs(np.array([segment]), self.segments[others], clearance_mm)
        return list(others[found].tolist())
