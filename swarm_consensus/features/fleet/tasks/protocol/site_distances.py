"""Path distances on the graph of a site. Import this module only if there is a site."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from copy import copy
from dataclasses import dataclass
from functools import lru_cache
import math
from typing import NamedTuple

import numpy as np
from scipy.sparse.csgraph import connected_components

from swarm_consensus.core.base.geometry.types import Point, Point3
from swarm_consensus.features.fleet.site.blockages import Blockage, BlockedFloor
from swarm_consensus.features.fleet.site.graph.open_floor import OpenFloor, open_floor
from swarm_consensus.features.fleet.site.graph.paths import EdgeMatrix
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.features.fleet.site.site import Site
from swarm_consensus.features.fleet.tasks.protocol.allocation.distances import (
    NO_PATH_M,
    DistanceRow,
    DistancesPending,
    Obstruction,
    TaskDistances,
    end_position,
    position,
    shown,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.field import Floats, Indexes
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.execution.arrival import standing_place

# Work is counted in searched waypoints. One step of bidding may do this much.
STEP_WORK = 60_000
# Linking a position to the graph takes as long as searching this many waypoints.
LINK_WORK = 5_000
# Small graphs are searched quickly, and the calls of NumPy take the time. So one step also has a
# limit on lookups of a distance. A search, or a test against one blockage, counts as several.
STEP_LOOKUPS = 800
SEARCH_LOOKUPS = 16
BLOCKAGE_LOOKUPS = 8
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


class _Entries(NamedTuple):
    """Where a robot stands for a position, and the waypoints that it reaches from there."""

    place: Point
    waypoints: list[int]


class _Links(NamedTuple):
    """
    The waypoints at which a position enters the graph, nearest first, and its distances from them.

    All distances are NO_PATH_M if the position is not on open floor.
    """

    waypoints: Indexes
    lengths_m: Floats


@dataclass(slots=True)
class _Budget:
    """The work that is left. The distances for all sizes of robot share it."""

    work_left: float = math.inf
    lookups_left: float = math.inf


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
        self._entries = lru_cache(POSITIONS_CACHED)(self._find_entries)
        self._open_all_floor()

    def _open_all_floor(self) -> None:
        self._blocked: BlockedFloor | None = None
        # None while no floor is blocked.
        self._open: OpenFloor | None = None
        # None until floor is first blocked.
        self._unblocked: SiteDistances | None = None
        # A standing robot is not in its own way, so these robots get distances that ignore all
        # standing robots. Those are None until a robot first stands.
        self._standing_robots: frozenset[str] = frozenset()
        self._for_standing_robots: SiteDistances | None = None
        self._reset_caches()

    def _reset_caches(self) -> None:
        searches_max = min(SEARCHES_CACHED, SEARCH_BYTES_CACHED // _FLOAT_BYTES // self._size)
        self._links = lru_cache(2 * POSITIONS_CACHED)(self._link)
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
        if self._for_standing_robots is not None and robot in self._standing_robots:
            return self._for_standing_robots.of_robot(robot)
        return self._by_robot.get(robot) or self._by_robot['']

    @property
    def unblocked(self) -> SiteDistances:
        """See `TaskDistances`."""
        return self._unblocked or self

    def block(self, blocked: BlockedFloor | None) -> bool:
        """See `TaskDistances`."""
        if blocked == self._blocked:
            return False
        self._blocked = blocked
        sizes = dict.fromkeys(self._by_robot.values())
        if self._unblocked is None:
            for sized, unblocked in self._unblocked_copies().items():
                sized._unblocked = unblocked
        standing_robots = frozenset() if blocked is None else blocked.standing_robots
        if blocked is not None and standing_robots:
            self._for_standing_robots = self._for_standing_robots or self.unblocked_copy()
            self._for_standing_robots.block(blocked.without_standing_robots())
        for sized in sizes:
            sized._standing_robots = standing_robots
            sized._for_standing_robots = self._for_standing_robots
            if blocked is None:
                sized._open = None
            else:
                # The clearance in `blocked` is for this robot's size only.
                for_size = blocked if sized is self else BlockedFloor(blocked.blockages)
                sized._open = open_floor(sized._roadmap, for_size)
            sized._reset_caches()
        return True

    def unblocked_copy(self) -> SiteDistances:
        """See `TaskDistances`."""
        return self._unblocked_copies()[self]

    def _unblocked_copies(self) -> dict[SiteDistances, SiteDistances]:
        """Return a copy for each size. The copies share the graphs and the budget."""
        copies = {sized: copy(sized) for sized in self._by_robot.values()}
        by_robot = {robot: copies[sized] for robot, sized in self._by_robot.items()}
        for each in copies.values():
            each._by_robot = by_robot
            each._open_all_floor()
        return copies

    def is_blocked(self, worker: Worker, task: Task) -> bool:
        """See `TaskDistances`."""
        own = self.of_robot(worker.robot)
        if own._open is None or self.has_path(worker, task):
            return False
        return own.unblocked.has_path(worker, task)

    def obstruction(self, worker: Worker, task: Task) -> Obstruction | None:
        """See `TaskDistances`."""
        own = self.of_robot(worker.robot)
        floor = own._open
        if floor is None or not self.is_blocked(worker, task):
            return None
        start = position(worker)
        place = position(task)
        if own.connected(start, place):
            start = place
            place = end_position(task)
        causes = floor.covering(place[:2]) or own._possible_causes(floor, start, place)
        return Obstruction(tuple(causes), place)

    def _possible_causes(self, floor: OpenFloor, start: Point3, goal: Point3) -> Sequence[Blockage]:
        """Return the blockages, or with standing robots only those on the shortest path."""
        if not self._standing_robots:
            return floor.blockages
        self._spend(self._size, SEARCH_LOOKUPS)
        path = self._roadmap.path(self._entries(start[:2]).place, self._entries(goal[:2]).place)
        return (floor.covering(*path) if path else ()) or floor.blockages

    @contextmanager
    def limited(self, factor: int = 1) -> Iterator[None]:
        """See `TaskDistances`."""
        self._budget.work_left = factor * STEP_WORK
        self._budget.lookups_left = factor * STEP_LOOKUPS
        try:
            yield
        finally:
            self._budget.work_left = math.inf
            self._budget.lookups_left = math.inf

    def trim(self, tasks: int) -> None:
        """See `TaskDistances`."""
        for sized in self._by_robot.values():
            for cache in (sized._entries, sized._links, sized._distances):
                if cache.cache_info().currsize > TRIM_ABOVE + TRIM_PER_TASK * tasks:
                    cache.cache_clear()

    def between(self, start: Point3, goal: Point3) -> float:
        """See `TaskDistances`."""
        return self._distances(start, goal)

    def connected(self, start: Point3, goal: Point3) -> bool:
        """See `TaskDistances`; only one-way edges and blockages may need a search."""
        here = self._links(start, leaving=True)
        there = self._links(goal, leaving=False)
        if max(here.lengths_m[0], there.lengths_m[0]) >= NO_PATH_M:
            return False
        regions = self._regions if self._open is None else self._open.regions
        if regions[here.waypoints[0]] == regions[there.waypoints[0]]:
            return True
        may_have_path = self._regions_joined or self._open is not None
        return may_have_path and self.between(start, goal) < NO_PATH_M

    def rows(self, positions: Floats, inbound: bool) -> DistanceRow:
        """See `TaskDistances`."""
        # Most tasks share a few locations. A complex number lets NumPy compare x and y at once.
        places, which = np.unique(positions[:, 0] + 1j * positions[:, 1], return_inverse=True)
        links = [self._links((x.real, x.imag, 0.0), leaving=inbound) for x in places.tolist()]
        waypoints = np.array([each.waypoints for each in links], np.intp).reshape(-1, LINKS)
        lengths_m = np.array([each.lengths_m for each in links]).reshape(-1, LINKS)

        def row(point: Point3) -> Floats:
            found_m = (self._searches(point, inbound)[waypoints] + lengths_m).min(axis=1)
            # Positions with the same nearest waypoint need no detour over it.
            nearest = self._links(point, leaving=not inbound).waypoints[0]
            near = (waypoints[:, 0] == nearest) & (found_m < NO_PATH_M)
            found_m[near] = np.hypot(places[near].real - point[0], places[near].imag - point[1])
            result: Floats = np.minimum(found_m, NO_PATH_M)[which]
            return result

        return row

    def obstacle(self, task: Task) -> str:
        """See `TaskDistances`."""
        obstacles = [each.unblocked._own_obstacle(task) for each in self._by_robot.values()]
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

    def _spend(self, work: int = 0, lookups: int = 0) -> None:
        if min(self._budget.work_left, self._budget.lookups_left) <= 0:
            raise DistancesPending
        self._budget.work_left -= work
        self._budget.lookups_left -= lookups

    def _distance(self, start: Point3, goal: Point3) -> float:
        """Return one item of a row, without the setup of `rows`."""
        self._spend(lookups=1)
        there = self._links(goal, leaving=False)
        found_m = float((self._searches(start, False)[there.waypoints] + there.lengths_m).min())
        if found_m >= NO_PATH_M:
            return NO_PATH_M
        if there.waypoints[0] == self._links(start, leaving=True).waypoints[0]:
            return float(np.hypot(goal[0] - start[0], goal[1] - start[1]))
        return found_m

    def _find_entries(self, point: Point) -> _Entries:
        self._spend(LINK_WORK)
        place = None if point in self._unusable else standing_place(self._roadmap, point)
        if place is None:
            return _Entries(point, [])
        return _Entries(place, self._roadmap.entries(place))

    def _link(self, point: Point3, *, leaving: bool) -> _Links:
        place, entries = self._entries(point[:2])
        if entries and self._open is not None:
            self._spend(lookups=BLOCKAGE_LOOKUPS * len(self._open.blockages))
            entries = self._open.usable(place, entries, leaving=leaving)
        if not entries:
            return _Links(np.zeros(LINKS, np.intp), np.full(LINKS, NO_PATH_M))
        waypoints = np.resize(entries, LINKS)
        return _Links(waypoints, np.hypot(*(self._roadmap.graph.points[waypoints] - place).T))

    def _search(self, point: Point3, inbound: bool) -> Floats:
        """Return the distances from a position to all waypoints, or from them if `inbound`."""
        links = self._links(point, leaving=not inbound)
        if self._open is None:
            edges = self._reversed_edges if inbound else self._edges
        else:
            edges = self._open.reversed_edges if inbound else self._open.edges
        self._spend(self._size, SEARCH_LOOKUPS)
        waypoints, first_links = np.unique(links.waypoints, return_index=True)
        return edges.search(waypoints.tolist(), links.lengths_m[first_links].tolist()).lengths_m
