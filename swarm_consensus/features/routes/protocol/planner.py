"""Plans one robot's route around the routes in the table (token passing, Ma et al. 2017)."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from itertools import accumulate, pairwise
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.features.routes.protocol.geometry import closed_by
from swarm_consensus.features.routes.protocol.operations import (
    POINTS_MAX,
    STEP_MAX,
    RouteStatus,
    Spot,
)
from swarm_consensus.features.routes.protocol.ordering import propose_route
from swarm_consensus.features.routes.protocol.parking import Segment, owners_near, wanted_steps
from swarm_consensus.features.routes.protocol.planner_graph import Part, PlannerGraph, link
from swarm_consensus.features.routes.protocol.planner_search import IntervalSearch, Visit
from swarm_consensus.features.routes.protocol.planner_times import FOREVER, Timetable, duration
from swarm_consensus.features.routes.protocol.plans import (
    FoundRoute,
    NoRoute,
    NoRouteReason,
    RouteQuery,
)
from swarm_consensus.features.routes.protocol.rules import execute
from swarm_consensus.features.routes.protocol.view import RobotRoute, RouteView
from swarm_consensus.features.site.graph.roadmap import Roadmap
from swarm_consensus.features.site.graph.waypoints import CORRIDOR, PASSAGE

# The detours in mm that are preferred to asking a robot to make way, and to waiting for a lost one.
_IDLE, _LOST = 1e5, 1e8
# A robot that has a route searches often, so each search is short.
_STATES_FOR_GAIN = 600
# A route goes ahead of others only to gain this many ms. It plans as if they came an hour later.
_PASS_GAIN, _PASSED = 2000, 3_600_000
# After work of this many ms, a route goes around the other locations. A robot that wants to stay
# on one of them would otherwise wait until that work has ended.
_LONG_WORK = 60_000


class RoutePlanner:
    """The planner of a site. It keeps only caches, and calls `pause` often while it searches."""

    def __init__(
        self,
        roadmap: Roadmap,
        keep_free: Iterable[tuple[float, float]] = (),
        pause: Callable[[], None] = lambda: None,
    ) -> None:
        self.roadmap, self.graph, self.pause = roadmap, PlannerGraph(roadmap), pause
        keep_free = list(keep_free)
        self.locations = [(round(x * 1000), round(y * 1000)) for x, y in keep_free]
        self.spots = np.array(roadmap.parking_spots(keep_free, corridors=True), np.int64)
        self._spots = {self.graph.points[x]: roadmap.graph.kinds[x] for x in self.spots}

    def is_parking_spot(self, point: Spot) -> bool:
        """Return whether a point in mm is a parking spot."""
        return point in self._spots

    def is_corridor_spot(self, point: Spot) -> bool:
        """Return whether a robot that parks on a point takes up a lane of a corridor."""
        return bool(self._spots.get(point) == CORRIDOR)

    def plan(self, view: RouteView, query: RouteQuery) -> FoundRoute | NoRoute:
        """Return a route that by the estimates delays only `query.passes`, or why there is none."""
        if query.goal and not (np.isfinite(query.goal).all() and self.roadmap.reaches(query.goal)):
            return NoRoute(NoRouteReason.UNREACHABLE)
        plain = _Plan(self, view, replace(query, passes=())).run()
        if query.goal and not query.last and not view.routes.keys().isdisjoint(query.passes):
            return self._ahead(view, query, plain) or plain
        return plain

    def _ahead(
        self, view: RouteView, query: RouteQuery, plain: FoundRoute | NoRoute
    ) -> FoundRoute | None:
        """Plan ahead of less urgent robots; None unless that route is valid and faster."""
        found, now = _Plan(self, view, query).run(), view.time_ms + round(query.age_s * 1000)
        if isinstance(found, NoRoute):
            return None
        changed, outcome = execute(view, found.operation, now)
        if outcome.status is not RouteStatus.DONE:
            return None
        before, after = (
            Timetable(self.graph, replace(each, time_ms=now), query.robot, self.pause).arrivals
            for each in (view, changed)
        )
        arrival, limit = after[query.robot][found.operation.goal], float(FOREVER)
        if isinstance(plain, FoundRoute):
            limit = plain.arrival_s * 1000
        elif query.gain_s:
            limit = before[query.robot][view.routes[query.robot].goal]
        # A robot that is passed delays those behind it.
        others = [x for x in view.routes.values() if x.robot not in (query.robot, *query.passes)]
        delays = any(after[x.robot][x.goal] > before[x.robot][x.goal] + _PASS_GAIN for x in others)
        if delays or arrival > limit - _PASS_GAIN:
            return None
        return replace(found, arrival_s=arrival / 1000)


class _Plan:
    """One query. A start or goal beside the graph becomes one more node."""

    def __init__(self, planner: RoutePlanner, view: RouteView, query: RouteQuery) -> None:
        self._planner, self._view, self._query = planner, view, query
        self._graph = graph = planner.graph
        self._old = old = view.routes[query.robot]
        self._first = old.reached if query.start is None else query.start
        last = old.held if query.keep is None else self._first + query.keep
        self._kept = old.points[self._first : max(last, self._first) + 1]
        self._speed, self._work = max(1, round(query.speed * 1000)), round(query.work_s * 1000)
        self._points, self._links = list(graph.points), list(graph.links)
        self._extra: list[Segment] = []
        self._entries: dict[int, list[int]] = {}
        self._start, self._goal = self._node(self._kept[-1]), None
        if query.goal is not None:
            self._goal = self._node((round(query.goal[0] * 1000), round(query.goal[1] * 1000)))
        self._others = [route for name, route in view.routes.items() if name != query.robot]
        self._floor = {
            each.robot: self._under(_stay(each), each.clearance) for each in self._others
        }
        self._weights = graph.lengths.copy()
        self._closed = self._close() if view.closures else {}

    def run(self) -> FoundRoute | NoRoute:
        start, goal, weights = self._start, self._goal, self._weights.copy()
        if not all(self._entries.values()):
            return NoRoute(NoRouteReason.UNREACHABLE)
        for route in self._others:
            if route.lost or route.conflicts or route.reached == len(route.points) - 1:
                weights[self._floor[route.robot]] = math.inf
        source = start if goal is None else goal
        to_goal = [] if goal is None else self._remaining(self._entries[goal], weights)
        if goal is not None and (to_goal[start] == math.inf or self._part(goal) in self._closed):
            return self._blocked(self._entries[goal])
        view = replace(self._view, time_ms=self._view.time_ms + round(self._query.age_s * 1000))
        passed = self._query.passes
        times = Timetable(self._graph, view, self._query.robot, self._planner.pause, passed)
        search = IntervalSearch(
            times, self._links, self._part, self._closed, self._speed, self._planner.pause
        )
        steps = list(pairwise(self._kept))
        kept = [0, *accumulate(duration(math.dist(*step), self._speed) for step in steps)]
        heading = link(start, self._part(start), *steps[-1]) if steps else None
        gaps = times.gaps(self._part(start))
        first = Visit(start, kept[-1], gaps[0][1] if gaps else 0, link=heading)
        choices, latest, gain = self._ends(), FOREVER, round(self._query.gain_s * 1000)
        if gain:
            latest = times.arrivals[self._query.robot][self._old.goal] - gain
            search.states_left = _STATES_FOR_GAIN
        onward = [search]
        if goal is not None and self._work >= _LONG_WORK:
            others = [each * 2 for each in self._planner.locations if each != self._points[goal]]
            closed: dict[Part, bool] = dict.fromkeys(self._under(others), True)
            closed.update(self._closed)
            common = self._speed, self._planner.pause
            onward.insert(0, IntervalSearch(times, self._links, self._part, closed, *common))
        for ends in choices:
            to_end = self._remaining(ends, weights)
            if to_end[source] == math.inf:
                continue
            if goal is None:
                if end := search.park(first, ends, to_end):
                    return self._proposal(times, kept, first, end)
                continue
            after = 0
            # If the robot cannot leave the goal in one gap, it tries the later ones.
            while arrival := search.reach(first, goal, to_goal, self._work, after, latest):
                leave, after = Visit(goal, arrival.time + self._work, arrival.until), arrival.until
                for each in onward:
                    if end := each.park(leave, ends, to_end):
                        return self._proposal(times, kept, arrival, end)
            if not after:
                break
        if gain:
            return NoRoute(NoRouteReason.STAY)
        if search.states_left <= 0:
            return NoRoute(NoRouteReason.GAVE_UP)
        if goal is not None:
            return self._blocked(self._entries[goal])
        return self._blocked(choices[0]) if choices else NoRoute(NoRouteReason.STAY)

    def _part(self, node: int) -> Part:
        return node if node < len(self._graph.points) else self._points[node] * 2

    def _node(self, at: Spot) -> int:
        """Return the node at a point, and link it to the graph if it is new."""
        if at == self._points[-1] and len(self._points) - 1 in self._entries:
            return len(self._points) - 1
        if (node := self._graph.numbers.get(at + at)) is not None:
            self._entries[node] = [node]
            return node
        node = len(self._points)
        near = self._planner.roadmap.entries((at[0] / 1000, at[1] / 1000))
        self._entries[node] = [i for i in near if math.dist(at, self._points[i]) <= STEP_MAX]
        self._points.append(at)
        self._links.append([])
        self._extra.append(at + at)
        for entry in self._entries[node]:
            other = self._points[entry]
            self._extra.append(at + other)
            self._links[node].append(link(entry, at + other, at, other))
            self._links[entry] = [*self._links[entry], link(node, at + other, other, at)]
        return node

    def _close(self) -> dict[Part, bool]:
        """Return the closed parts, and for each whether the robot may leave an area through it."""
        graph, here = self._graph, np.array([self._kept[-1] * 2])
        segments = np.vstack([graph.segments, *self._extra])
        parts: list[Part] = [*range(len(graph.segments)), *self._extra]
        closed: dict[Part, bool] = {}
        for closure in self._view.closures.values():
            inside = bool(closed_by([closure], here, graph.clearance)[0])
            found = closed_by([closure], segments, graph.clearance)
            self._weights[found[: len(graph.segments)]] *= 10 if inside else math.inf
            for each in np.flatnonzero(found):
                closed[parts[each]] = inside and closed.get(parts[each], True)
        outside = [node for node in range(len(graph.points)) if node not in closed]
        if outside and any(closed.values()) and all(self._entries.values()):
            # A robot leaves an area without going deeper into it, so it does not cross a door.
            depth = self._remaining(outside, self._weights)
            for node, links in enumerate(graph.links):
                for _, part, *_ in links if depth[node] > depth[self._start] else ():
                    closed[part], self._weights[part] = False, math.inf
        return closed

    def _under(self, segments: Iterable[Segment], clearance: int = 0) -> list[int]:
        graph, clearance = self._graph, max(clearance, self._graph.clearance)
        return [part for each in segments for part in graph.touching(each, clearance)]

    def _remaining(self, targets: list[int], weights: NDArray[np.float64]) -> list[float]:
        rest = self._graph.distances(targets, weights)[0]
        extra = range(len(rest), len(self._points))
        return rest + [min(rest[i] for i in self._entries[node]) for node in extra]

    def _ends(self) -> list[list[int]]:
        """Return the waypoints on which the route may end, from the best kind to the worst."""
        spots, kinds = self._planner.spots, self._planner.roadmap.graph.kinds
        free = np.ones(len(self._weights), bool)
        free[[part for part in self._closed if isinstance(part, int)]] = False
        free[[part for parts in self._floor.values() for part in parts]] = False
        wanted = [step for route in self._others for step in wanted_steps(route.wanted)]
        if self._goal is not None:
            # The next robot may have the same goal.
            wanted.append(self._points[self._goal] * 2)
        good = free.copy()
        good[self._under(wanted)] = False
        good, free = good[: len(kinds)], free[: len(kinds)]
        choices = [spots[good[spots]], np.flatnonzero(good & (kinds != PASSAGE))]
        choices.append(np.flatnonzero(good if self._goal is None else free))
        if self._query.stays_long:
            choices.insert(0, spots[good[spots] & (kinds[spots] != CORRIDOR)])
        return [each.tolist() for each in choices if len(each)]

    def _blocked(self, targets: list[int]) -> NoRoute:
        """Return why no target is reached, with the path that disturbs the fewest robots."""
        graph, weights = self._graph, self._weights.copy()
        goal = [] if self._goal is None else [self._goal]
        if goal and self._remaining(targets, graph.lengths)[self._start] == math.inf:
            return NoRoute(NoRouteReason.UNREACHABLE)
        for route in self._others:
            weights[self._floor[route.robot]] += _LOST if route.lost else _IDLE
        remaining, successors = graph.distances(targets, weights)
        nodes = [self._start, min(self._entries[self._start], key=remaining.__getitem__)]
        if remaining[nodes[1]] == math.inf or (goal and self._part(goal[0]) in self._closed):
            return NoRoute(NoRouteReason.CLOSED, wanted=tuple(self._points[each] for each in goal))
        while successors[nodes[-1]] >= 0:
            nodes.append(int(successors[nodes[-1]]))
        path = tuple(self._points[node] for node in dict.fromkeys(nodes + goal))[-POINTS_MAX:]
        stays = [(route, step) for route in self._others for step in _stay(route)]
        blockers = owners_near(stays, wanted_steps(path), graph.clearance)
        return NoRoute(NoRouteReason.BLOCKED, blockers, path)

    def _proposal(
        self, times: Timetable, kept: list[int], arrival: Visit, end: Visit
    ) -> FoundRoute | NoRoute:
        query, old, working = self._query, self._old, self._goal is not None
        to_goal, onward = arrival.trail(), end.trail()
        points = (*self._kept, *(self._points[visit.node] for visit in to_goal + onward))
        if not (working or onward or old.paused) and points == old.points[self._first :]:
            return NoRoute(NoRouteReason.STAY)
        if len(points) > POINTS_MAX:
            return NoRoute(NoRouteReason.TOO_LONG)
        arrivals = kept + [visit.time for visit in to_goal + onward]
        goal = len(kept) - 1 + len(to_goal)
        operation = propose_route(
            self._view,
            query.robot,
            points,
            arrivals,
            {x: [t + _PASSED * (x in query.passes) for t in y] for x, y in times.arrivals.items()},
            start=self._first,
            keep=len(kept) - 1,
            tag=query.tag,
            goal=goal if working else 0,
            work_ms=self._work if working else 0,
            speed=self._speed,
            pause=working,
            last=query.last,
        )
        return FoundRoute(operation, points, arrivals[goal if working else -1] / 1000)


def _stay(route: RobotRoute) -> list[Segment]:
    """Return the floor that a robot may never leave."""
    return wanted_steps(route.points[route.reached if route.lost or route.conflicts else -1 :])
