"""Path distances on the graph of a site. Import this module only if there is a site."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from functools import lru_cache
import math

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

# Work is counted in searched waypoints: the limit of one step, and the cost of linking a position.
STEP_WORK, LINK_WORK = 60_000, 5_000
# Each position has this many links to waypoints; they repeat if there are fewer.
LINKS = 8
POSITIONS_CACHED, SEARCH_BYTES_CACHED = 2**15, 2**25
# `trim` empties a cache above this many entries, plus some for each task.
TRIM_ABOVE, TRIM_PER_TASK = 2000, 20


class SiteDistances(TaskDistances):
    """One search of the graph gives the distances between a position and all tasks."""

    def __init__(self, roadmap: Roadmap) -> None:
        self._roadmap, self.digest = roadmap, roadmap.digest
        graph, self._size = roadmap.graph, len(roadmap.graph.points)
        edges = csr_matrix((graph.lengths, tuple(graph.edges.T)), shape=(self._size,) * 2)
        self._edges = edges, edges.T.tocsr()
        self._regions = connected_components(edges, connection='strong')[1]
        self._two_way = connected_components(edges, connection='weak')[0] > self._regions.max()
        self._work_left = math.inf
        self._links = lru_cache(POSITIONS_CACHED)(self._link)
        self._searches = lru_cache(min(1024, SEARCH_BYTES_CACHED // 8 // self._size))(self._search)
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
        (here, to_here), (there, to_there) = self._links(start), self._links(goal)
        if max(to_here[0], to_there[0]) >= NO_PATH_M:
            return False
        same = bool(self._regions[here[0]] == self._regions[there[0]])
        return same or (not self._two_way and self.between(start, goal) < NO_PATH_M)

    def rows(self, positions: Floats, inbound: bool) -> DistanceRow:
        """See `TaskDistances`."""
        links = [self._links(tuple(each)) for each in positions.tolist()]
        waypoints = np.array([each[0] for each in links], np.intp).reshape(-1, LINKS)
        lengths = np.array([each[1] for each in links]).reshape(-1, LINKS)

        def row(point: Point3) -> Floats:
            found = (self._searches(point, inbound)[waypoints] + lengths).min(axis=1)
            # Positions with the same nearest waypoint need no detour over it.
            near = (waypoints[:, 0] == self._links(point)[0][0]) & (found < NO_PATH_M)
            found[near] = np.hypot(*(positions[near, :2] - point[:2]).T)
            result: Floats = np.minimum(found, NO_PATH_M)
            return result

        return row

    def obstacle(self, task: Task) -> str:
        """See `TaskDistances`."""
        start, end = position(task), end_position(task)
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
        return float(self.rows(np.array([goal]), False)(start)[0])

    def _link(self, point: Point3) -> tuple[Indexes, Floats]:
        """Return the nearest waypoints of a position, and its distances from them."""
        self._spend(LINK_WORK)
        place = standing_place(self._roadmap, point[:2])
        if place is None or not (entries := self._roadmap.entries(place)):
            return np.zeros(LINKS, np.intp), np.full(LINKS, NO_PATH_M)
        waypoints = np.resize(entries, LINKS)
        return waypoints, np.hypot(*(self._roadmap.graph.points[waypoints] - place).T)

    def _search(self, point: Point3, inbound: bool) -> Floats:
        """Return the distances from a position to all waypoints, or from them if `inbound`."""
        (waypoints, lengths), edges = self._links(point), self._edges[inbound]
        self._spend(self._size)
        # The position is an additional, last waypoint.
        waypoints, first = np.unique(waypoints, return_index=True)
        ends = np.concatenate((edges.indptr, [edges.nnz + len(first)]))
        parts = np.append(edges.data, lengths[first]), np.append(edges.indices, waypoints), ends
        graph = csr_matrix(parts, shape=(self._size + 1,) * 2)
        found: Floats = dijkstra(graph, indices=self._size)
        return found
