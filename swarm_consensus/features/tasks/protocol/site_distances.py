"""Path distances on the graph of a site. Import this module only if there is a site."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from functools import lru_cache
import math
from typing import NamedTuple

import numpy as np
from scipy.sparse import csr_matrix
from scipy.sparse.csgraph import connected_components, dijkstra

from swarm_consensus.core.geometry.types import Point3
from swarm_consensus.features.site.graph.roadmap import Roadmap
from swarm_consensus.features.tasks.protocol.allocation.distances import (
    NO_PATH_M,
    DistanceRow,
    DistancesPending,
    TaskDistances,
    end_position,
    position,
    shown,
)
from swarm_consensus.features.tasks.protocol.allocation.field import Floats, Indexes
from swarm_consensus.features.tasks.protocol.allocation.values import Task
from swarm_consensus.features.tasks.protocol.execution.arrival import standing_place

# Work is counted in searched waypoints. One step of bidding may do this much.
STEP_WORK = 60_000
# Linking a position to the graph takes as long as searching this many waypoints.
LINK_WORK = 5_000
# Each position has this many links to waypoints; they repeat if there are fewer.
LINKS = 8
# Maximum number of entries in the cache of links, and in that of distances.
POSITIONS_CACHED = 2**15
# The cache of searches is limited both by count and by size.
SEARCHES_CACHED = 1024
SEARCH_BYTES_CACHED = 2**25
_FLOAT_BYTES = 8
# `trim` empties a cache that has more entries than TRIM_ABOVE, plus TRIM_PER_TASK for each task.
TRIM_ABOVE = 2000
TRIM_PER_TASK = 20


class _Links(NamedTuple):
    """
    The waypoints at which a position enters the graph, nearest first, and its distances from them.

    All distances are NO_PATH_M if the position is not on the floor.
    """

    waypoints: Indexes
    lengths_m: Floats


class SiteDistances(TaskDistances):
    """One search of the graph gives the distances between a position and all tasks."""

    def __init__(self, roadmap: Roadmap) -> None:
        self.digest = roadmap.digest
        self._roadmap = roadmap
        graph = roadmap.graph
        self._size = len(graph.points)
        edges = csr_matrix((graph.lengths, tuple(graph.edges.T)), shape=(self._size, self._size))
        self._edges = edges
        self._reversed_edges = edges.T.tocsr()
        # The region of each waypoint. Within a region, each waypoint has a path to each other.
        region_count, self._regions = connected_components(edges, connection='strong')
        island_count, _ = connected_components(edges, connection='weak')
        # Whether a one-way edge leads from one region to another.
        self._regions_joined = island_count < region_count
        self._work_left = math.inf
        searches_max = min(SEARCHES_CACHED, SEARCH_BYTES_CACHED // _FLOAT_BYTES // self._size)
        self._links = lru_cache(POSITIONS_CACHED)(self._link)
        self._searches = lru_cache(searches_max)(self._search)
        self._distances = lru_cache(POSITIONS_CACHED)(self._distance)

    @contextmanager
    def limited(self, factor: int = 1) -> Iterator[None]:
        """See `TaskDistances`."""
        self._work_left = factor * STEP_WORK
        try:
            yield
        finally:
            self._work_left = math.inf

    def trim(self, tasks: int) -> None:
        """See `TaskDistances`."""
        for cache in (self._links, self._distances):
            if cache.cache_info().currsize > TRIM_ABOVE + TRIM_PER_TASK * tasks:
                cache.cache_clear()

    def between(self, start: Point3, goal: Point3) -> float:
        """See `TaskDistances`."""
        return self._distances(start, goal)

    def connected(self, start: Point3, goal: Point3) -> bool:
        """See `TaskDistances`; only one-way edges may need a search."""
        here = self._links(start)
        there = self._links(goal)
        if max(here.lengths_m[0], there.lengths_m[0]) >= NO_PATH_M:
            return False
        if self._regions[here.waypoints[0]] == self._regions[there.waypoints[0]]:
            return True
        return self._regions_joined and self.between(start, goal) < NO_PATH_M

    def rows(self, positions: Floats, inbound: bool) -> DistanceRow:
        """See `TaskDistances`."""
        links = [self._links(tuple(each)) for each in positions.tolist()]
        waypoints = np.array([each.waypoints for each in links], np.intp).reshape(-1, LINKS)
        lengths_m = np.array([each.lengths_m for each in links]).reshape(-1, LINKS)

        def row(point: Point3) -> Floats:
            found_m = (self._searches(point, inbound)[waypoints] + lengths_m).min(axis=1)
            # Positions with the same nearest waypoint need no detour over it.
            nearest = self._links(point).waypoints[0]
            near = (waypoints[:, 0] == nearest) & (found_m < NO_PATH_M)
            found_m[near] = np.hypot(*(positions[near, :2] - point[:2]).T)
            result: Floats = np.minimum(found_m, NO_PATH_M)
            return result

        return row

    def obstacle(self, task: Task) -> str:
        """See `TaskDistances`."""
        start = position(task)
        end = end_position(task)
        for each in (start, end):
            if not self.connected(each, each):
                return f'the site has no floor for a robot at or near {shown(each)}'
        if not self.connected(start, end):
            return f'the site has no path from {shown(start)} to {shown(end)}'
        return ''

    def _spend(self, work: int) -> None:
        if self._work_left <= 0:
            raise DistancesPending
        self._work_left -= work

    def _distance(self, start: Point3, goal: Point3) -> float:
        return float(self.rows(np.array([goal]), inbound=False)(start)[0])

    def _link(self, point: Point3) -> _Links:
        self._spend(LINK_WORK)
        place = standing_place(self._roadmap, point[:2])
        if place is None or not (entries := self._roadmap.entries(place)):
            return _Links(np.zeros(LINKS, np.intp), np.full(LINKS, NO_PATH_M))
        waypoints = np.resize(entries, LINKS)
        return _Links(waypoints, np.hypot(*(self._roadmap.graph.points[waypoints] - place).T))

    def _search(self, point: Point3, inbound: bool) -> Floats:
        """Return the distances from a position to all waypoints, or from them if `inbound`."""
        links = self._links(point)
        edges = self._reversed_edges if inbound else self._edges
        self._spend(self._size)
        # The position becomes an additional waypoint: a last row of the matrix, with its links.
        waypoints, first_links = np.unique(links.waypoints, return_index=True)
        lengths_m = np.append(edges.data, links.lengths_m[first_links])
        targets = np.append(edges.indices, waypoints)
        row_starts = np.concatenate((edges.indptr, [edges.nnz + len(waypoints)]))
        size = self._size + 1
        graph = csr_matrix((lengths_m, targets, row_starts), shape=(size, size))
        found: Floats = dijkstra(graph, indices=self._size)
        return found
