"""Path distances on the graph of a site. Import this module only if there is a site."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import lru_cache
import math
from typing import NamedTuple

import numpy as np
from scipy.sparse.csgraph import connected_components

from swarm_consensus.core.geometry.types import Point, Point3
from swarm_consensus.features.site.graph.paths import EdgeMatrix
from swarm_consensus.features.site.graph.roadmap import Roadmap
from swarm_consensus.features.site.site import Site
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


@dataclass(slots=True)
class _Budget:
    """The work that is left. The distances for all sizes of robot share it."""

    work_left: float = math.inf


class SiteDistances(TaskDistances):
    """
    One search of the graph gives the distances between a position and all tasks.

    :param unusable: locations without room for the robot. It must not stand beside them instead.
    """

    def __init__(self, roadmap: Roadmap, unusable: Collection[Point] = ()) -> None:
        self.digest = roadmap.digest
        self._roadmap = roadmap
        self._unusable = unusable
        self._size = len(roadmap.graph.points)
        self._edges = EdgeMatrix(roadmap.graph, roadmap.lanes, reverse=False)
        self._reversed_edges = EdgeMatrix(roadmap.graph, roadmap.lanes, reverse=True)
        self._regions = roadmap.regions
        island_count, _ = connected_components(self._edges.lengths_m, connection='weak')
        # Whether a one-way edge leads from one region to another.
        self._regions_joined = island_count <= self._regions.max()
        self._budget = _Budget()
        # The distances for each robot with a size of its own, and for the others under ''.
        self._by_robot: dict[str, SiteDistances] = {'': self}
        searches_max = min(SEARCHES_CACHED, SEARCH_BYTES_CACHED // _FLOAT_BYTES // self._size)
        self._links = lru_cache(POSITIONS_CACHED)(self._link)
        self._searches = lru_cache(searches_max)(self._search)
        self._distances = lru_cache(POSITIONS_CACHED)(self._distance)

    @classmethod
    def of_site(cls, site: Site) -> SiteDistances:
        """Return the distances for the size of a site, which know those for its other sizes."""
        by_size = {}
        for sized in site.sizes():
            unusable = {each.point for each in {*sized.locations} - {*sized.usable_locations}}
            by_size[sized] = cls(sized.roadmap, unusable)
        own = by_size[site]
        by_robot = {robot: by_size[site.for_robot(robot)] for robot in ('', *site.roadmaps)}
        for each in by_size.values():
            each._by_robot = by_robot
            each._budget = own._budget
        return own

    def of_robot(self, robot: str) -> SiteDistances:
        """See `TaskDistances`."""
        return self._by_robot.get(robot) or self._by_robot['']

    @contextmanager
    def limited(self, factor: int = 1) -> Iterator[None]:
        """See `TaskDistances`."""
        self._budget.work_left = factor * STEP_WORK
        try:
            yield
        finally:
            self._budget.work_left = math.inf

    def trim(self, tasks: int) -> None:
        """See `TaskDistances`."""
        for sized in self._by_robot.values():
            for cache in (sized._links, sized._distances):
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
        obstacles = [each._own_obstacle(task) for each in self._by_robot.values()]
        return obstacles[0] if all(obstacles) else ''

    def _own_obstacle(self, task: Task) -> str:
        start = position(task)
        end = end_position(task)
        for each in (start, end):
            if not self.connected(each, each):
                return f'the site has no floor for a robot at or near {shown(each)}'
        if not self.connected(start, end):
            return f'the site has no path from {shown(start)} to {shown(end)}'
        return ''

    def _spend(self, work: int) -> None:
        if self._budget.work_left <= 0:
            raise DistancesPending
        self._budget.work_left -= work

    def _distance(self, start: Point3, goal: Point3) -> float:
        return float(self.rows(np.array([goal]), inbound=False)(start)[0])

    def _link(self, point: Point3) -> _Links:
        self._spend(LINK_WORK)
        place = None if point[:2] in self._unusable else standing_place(self._roadmap, point[:2])
        if place is None or not (entries := self._roadmap.entries(place)):
            return _Links(np.zeros(LINKS, np.intp), np.full(LINKS, NO_PATH_M))
        waypoints = np.resize(entries, LINKS)
        return _Links(waypoints, np.hypot(*(self._roadmap.graph.points[waypoints] - place).T))

    def _search(self, point: Point3, inbound: bool) -> Floats:
        """Return the distances from a position to all waypoints, or from them if `inbound`."""
        links = self._links(point)
        edges = self._reversed_edges if inbound else self._edges
        self._spend(self._size)
        waypoints, first_links = np.unique(links.waypoints, return_index=True)
        return edges.search(waypoints.tolist(), links.lengths_m[first_links].tolist()).lengths_m
