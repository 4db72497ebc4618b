"""Finds the closures that keep a robot from a place, and the places from which it can see one."""

from __future__ import annotations

from collections.abc import Collection, Sequence
import math
from typing import TYPE_CHECKING, Protocol

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.segments import Ints, Mask, Segment, rows_of
from swarm_consensus.core.base.geometry.types import PointMm, point_to_metres, point_to_mm
from swarm_consensus.features.fleet.routes.protocol.closures import closed_by, contains_closed
from swarm_consensus.features.fleet.routes.protocol.obstacles import (
    axis_gaps_mm,
    centre_of,
    obstacles_in,
)
from swarm_consensus.features.fleet.routes.protocol.operations import FloorClosure
from swarm_consensus.features.fleet.routes.protocol.parking import wanted_steps
from swarm_consensus.features.fleet.site.graph.waypoints import PASSAGE

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.routes.protocol.planner_graph import PlannerGraph
    from swarm_consensus.features.fleet.routes.protocol.plans import LookoutQuery
    from swarm_consensus.features.fleet.routes.protocol.view import RouteView
    from swarm_consensus.features.fleet.site.graph.parking import ParkingPlan
    from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap

# A detour of this length is preferred to a closure that ends by itself, and to one that does not.
_TEMPORARY_DETOUR_MM = 1e7
_LASTING_DETOUR_MM = 1e11
# A robot that is too near to an area may come this much nearer as it leaves.
_ALONG_MM = 30
# A small lidar tells from this distance whether an obstacle has gone.
SIGHT_M = 2.8


class PlannedSite(Protocol):
    """The site as a `RoutePlanner` has it."""

    parking: ParkingPlan
    roadmap: Roadmap
    graph: PlannerGraph
    locations_mm: list[PointMm]


def barriers(
    site: PlannedSite, view: RouteView, robot: str, goal: PointMm | None
) -> list[FloorClosure]:
    """
    Return the closures that a robot cannot avoid on its way to a goal, the nearest first.

    Without a goal, return those that keep it from any of the site's locations.
    """
    row = view.routes[robot]
    here = row.points[row.reached]
    ways = _Ways(site, view.closures.values(), here, row.clearance)
    if goal is None:
        # One search serves all locations, since the way back is the same unless it is one-way.
        found = ways.closures_between(site.locations_mm, here)
    else:
        found = ways.closures_between([here], goal)
    return sorted(found, key=lambda each: (math.hypot(*axis_gaps_mm(each, here)), each.name))


def lookouts(site: PlannedSite, view: RouteView, query: LookoutQuery) -> list[NDArray[np.int64]]:
    """Return groups of waypoints in sight of the obstacle to watch, the best first; [] if none."""
    goal = None if query.wanted_goal is None else point_to_mm(query.wanted_goal)
    obstacles = obstacles_in(view)
    ends = {name: route.points[-1] for name, route in view.routes.items() if not route.lost}
    for closure in barriers(site, view, query.robot, goal):
        if closure not in obstacles:
            continue
        watchers = [name for name, end in ends.items() if _is_in_sight(site, end, closure)]
        # One robot is enough to watch, but one that has a goal must also be near when it may pass.
        if goal is None and watchers and query.robot not in watchers:
            continue
        roadmap = site.roadmap
        in_sight = [
            each
            for each in roadmap.waypoints_within(point_to_metres(centre_of(closure)), SIGHT_M)
            if roadmap.graph.kinds[each] != PASSAGE
            and _is_in_sight(site, site.graph.points[each], closure)
        ]
        spots = [each for each in in_sight if each in site.parking.spots]
        return [np.array(spots, np.int64), np.array(in_sight, np.int64)]
    return []


def _is_in_sight(site: PlannedSite, point: PointMm, closure: FloorClosure) -> bool:
    eye = point_to_metres(point)
    centre = point_to_metres(centre_of(closure))
    return math.dist(eye, centre) <= SIGHT_M and site.roadmap.floor.in_sight(eye, centre)


class _Ways:
    """The paths of a robot at `here` that cross as few closures as possible."""

    def __init__(
        self,
        site: PlannedSite,
        closures: Collection[FloorClosure],
        here: PointMm,
        clearance_mm: int,
    ) -> None:
        self._site = site
        self._closures = closures
        self._here = here
        self._clearance_mm = clearance_mm
        self._weights = site.graph.lengths_mm + self._detours_mm(site.graph.segments)

    def closures_between(self, starts: Sequence[PointMm], end: PointMm) -> list[FloorClosure]:
        """Return the closures on the best path from any of some points to another."""
        graph = self._site.graph
        targets = self._best_entries(end)
        if not targets:
            return []
        remaining_mm, successors = graph.shortest_paths(targets, self._weights)
        steps: list[Segment] = []
        for start in starts:
            entries = [x for x in self._best_entries(start) if remaining_mm[x] < math.inf]
            if not entries:
                continue
            waypoints = [min(entries, key=remaining_mm.__getitem__)]
            while successors[waypoints[-1]] >= 0:
                waypoints.append(int(successors[waypoints[-1]]))
            steps += wanted_steps([start, *(graph.points[each] for each in waypoints), end])
        segments = rows_of(dict.fromkeys(steps))
        return [each for each in self._closures if self._closes(each, segments).any()]

    def _best_entries(self, point: PointMm) -> list[int]:
        """Return the waypoints at which a point joins the graph over the fewest closures."""
        entries = self._site.roadmap.entries(point_to_metres(point))
        points = self._site.graph.points
        detours_mm = self._detours_mm(rows_of(Segment.between(point, points[x]) for x in entries))
        return [entries[x] for x in np.flatnonzero(detours_mm == detours_mm.min(initial=math.inf))]

    def _detours_mm(self, segments: Ints) -> NDArray[np.float64]:
        detours_mm = np.zeros(len(segments))
        for closure in self._closures:
            detour_mm = _TEMPORARY_DETOUR_MM if closure.until_ms else _LASTING_DETOUR_MM
            detours_mm[self._closes(closure, segments)] += detour_mm
        return detours_mm

    def _closes(self, closure: FloorClosure, segments: Ints) -> Mask:
        """Return the closed segments. A robot that stands at an area may drive away from it."""
        gap_mm = max(axis_gaps_mm(closure, self._here)) - _ALONG_MM
        if closure.area and 0 < gap_mm < self._clearance_mm // 2:
            return closed_by([closure], segments, 2 * gap_mm)
        return contains_closed(closure, segments, self._clearance_mm)
