"""Plans one robot's route around the routes in the table (token passing, Ma et al. 2017)."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import accumulate, pairwise
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.features.routes.protocol.geometry import close_pairs
from swarm_consensus.features.routes.protocol.operations import (
    COORDINATE_MAX,
    POINTS_MAX,
    STEP_MAX,
    Spot,
)
from swarm_consensus.features.routes.protocol.ordering import propose_route
from swarm_consensus.features.routes.protocol.parking import wanted_steps
from swarm_consensus.features.routes.protocol.planner_graph import Part, PlannerGraph, Segment, link
from swarm_consensus.features.routes.protocol.planner_search import IntervalSearch, Visit
from swarm_consensus.features.routes.protocol.planner_times import FOREVER, Timetable, duration
from swarm_consensus.features.routes.protocol.plans import (
    NoRoute,
    NoRouteReason,
    PlannedRoute,
    RouteQuery,
)
from swarm_consensus.features.routes.protocol.view import RouteView
from swarm_consensus.features.site.graph.roadmap import Roadmap
from swarm_consensus.features.site.graph.waypoints import PASSAGE

# The detours in mm that are preferred to asking a robot to make way, and to waiting for a lost one.
_IDLE, _LOST = 1e5, 1e8


class RoutePlanner:
    """The planner of a site. It keeps only caches, and calls `pause` often while it searches."""

    def __init__(
        self,
        roadmap: Roadmap,
        keep_free: Iterable[tuple[float, float]] = (),
        pause: Callable[[], None] = lambda: None,
    ) -> None:
        self.roadmap, self.graph, self.pause = roadmap, PlannerGraph(roadmap), pause
        self.spots = np.array(roadmap.parking_spots(keep_free, corridors=True), np.int64)
        self._spots = {self.graph.points[each] for each in self.spots}

    def is_parking_spot(self, point: Spot) -> bool:
        """Return whether a point in mm is a parking spot."""
        return point in self._spots

    def plan(self, view: RouteView, query: RouteQuery) -> PlannedRoute | NoRoute:
        """Return a route that delays no other route by the estimates, or why there is none."""
        if query.goal and not all(abs(each) * 1000 < COORDINATE_MAX for each in query.goal):
            return NoRoute(NoRouteReason.UNREACHABLE)
        return _Plan(self, view, query).run()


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
        self._parts: dict[int, Part] = {}
        self._entries: dict[int, list[int]] = {}
        self._closed: set[Part] = set()
        self._start, self._goal = self._node(self._kept[-1]), None
        if query.goal is not None:
            self._goal = self._node((round(query.goal[0] * 1000), round(query.goal[1] * 1000)))
        self._others = [route for name, route in view.routes.items() if name != query.robot]
        self._stays = {
            each.robot: wanted_steps(
                each.points[each.reached if each.lost or each.conflicts else -1 :]
            )
            for each in self._others
        }
        self._floor = {name: self._under(steps) for name, steps in self._stays.items()}
        self._weights = graph.lengths.copy()
        if view.closures:
            closed = view.closed_steps(graph.segments, graph.clearance)
            self._closed.update(np.flatnonzero(closed).tolist())
            inside = self._parts.get(self._start, self._start) in self._closed
            self._weights[closed] *= 10 if inside else math.inf

    def run(self) -> PlannedRoute | NoRoute:
        query, goal, graph = self._query, self._goal, self._graph
        source = self._start if goal is None else goal
        at, to = ((x / 1000, y / 1000) for x, y in (self._kept[-1], self._points[source]))
        if not self._entries[self._start] or not self._entries[source]:
            return NoRoute(NoRouteReason.UNREACHABLE)
        if goal is not None and self._parts.get(goal, goal) in self._closed:
            return NoRoute(NoRouteReason.CLOSED)
        weights = self._weights.copy()
        for route in self._others:
            if route.lost or route.conflicts or route.reached == len(route.points) - 1:
                weights[self._floor[route.robot]] = math.inf
        to_goal = self._remaining(self._entries[source], weights) if goal is not None else []
        if goal is not None and to_goal[self._start] == math.inf:
            if self._planner.roadmap.distance(at, to) == math.inf:
                return NoRoute(NoRouteReason.UNREACHABLE)
            return self._blocked(self._start, self._entries[goal], goal)
        times = Timetable(graph, self._view, query.robot)
        search = IntervalSearch(
            times, self._links, self._parts, self._closed, self._speed, self._planner.pause
        )
        steps = list(pairwise(self._kept))
        kept = [0, *accumulate(duration(math.dist(*step), self._speed) for step in steps)]
        gaps = times.gaps(self._parts.get(self._start, self._start))
        heading = link(self._start, steps[-1][0] + steps[-1][1], *steps[-1]) if steps else None
        start = Visit(self._start, kept[-1], gaps[0][1] if gaps else 0, link=heading)
        first_ends = None
        for ends in self._ends():
            first_ends = ends if first_ends is None else first_ends
            to_end, parked = self._remaining(ends, weights), set(ends)
            if to_end[source] == math.inf:
                continue
            gaps = times.gaps(self._parts.get(source, source))
            windows = [(a, b - self._work) for a, b in gaps if b - a >= self._work]
            while windows or goal is None:
                arrival = leave = start
                if goal is not None:
                    found = search.run(start, to_goal, windows, self._can_work)
                    if found is None:
                        break
                    arrival, leave = found, Visit(goal, found.time + self._work, found.until)
                if end := search.run(leave, to_end, [(0, FOREVER)], _parks(parked)):
                    return self._proposal(times, kept, _trail(arrival), _trail(end))
                if goal is None:
                    break
                # The robot could not leave the goal in this gap.
                windows = [window for window in windows if window[0] > arrival.until]
            if goal is not None and search.states_left > 0 and (windows or not gaps):
                break
        if search.states_left <= 0:
            return NoRoute(NoRouteReason.GAVE_UP)
        targets = first_ends or [] if goal is None else self._entries[goal]
        return self._blocked(self._start, targets, goal)

    def _can_work(self, visit: Visit) -> bool:
        return visit.node == self._goal and visit.time + self._work <= visit.until

    def _node(self, at: Spot) -> int:
        """Return the node at a point, and link it to the graph if it is new."""
        if at == self._points[-1] and self._parts:
            return len(self._points) - 1
        if (node := self._graph.numbers.get(at + at)) is not None:
            self._entries[node] = [node]
            return node
        node = len(self._points)
        near = self._planner.roadmap.entries((at[0] / 1000, at[1] / 1000))
        self._entries[node] = [i for i in near if math.dist(at, self._points[i]) <= STEP_MAX]
        self._points.append(at)
        self._links.append([])
        self._parts[node] = at + at
        segments = [at + at]
        for entry in self._entries[node]:
            other = self._points[entry]
            segments.append(at + other)
            self._links[node].append(link(entry, at + other, at, other))
            self._links[entry] = [*self._links[entry], link(node, at + other, other, at)]
        closed = self._view.closed_steps(np.array(segments), self._graph.clearance)
        self._closed.update(segments[each] for each in np.flatnonzero(closed))
        return node

    def _under(self, segments: Iterable[Segment]) -> list[int]:
        graph = self._graph
        return [part for each in segments for part in graph.touching(each, graph.clearance)]

    def _remaining(self, targets: list[int], weights: NDArray[np.float64]) -> list[float]:
        remaining = self._graph.distances(targets, weights)[0]
        return remaining + [min(remaining[i] for i in self._entries[each]) for each in self._parts]

    def _ends(self) -> Iterator[list[int]]:
        """Yield the waypoints on which the route may end, from the best kind to the worst."""
        free = self._weights < math.inf
        free[[part for part in self._closed if isinstance(part, int)]] = False
        free[[part for parts in self._floor.values() for part in parts]] = False
        good = free.copy()
        good[self._under(step for each in self._others for step in wanted_steps(each.wanted))] = (
            False
        )
        if self._goal is not None:
            # The next robot may have the same goal.
            good[self._under([self._points[self._goal] * 2])] = False
        spots, kinds = self._planner.spots, self._planner.roadmap.graph.kinds
        good, free = good[: len(kinds)], free[: len(kinds)]
        choices = [spots[good[spots]], np.flatnonzero(good & (kinds != PASSAGE))]
        choices.append(np.flatnonzero(good if self._goal is None else free))
        return (each.tolist() for each in choices if len(each))

    def _blocked(self, start: int, targets: list[int], goal: int | None) -> NoRoute:
        """Name the robots on the path that disturbs fewest of them."""
        weights = self._weights.copy()
        for route in self._others:
            weights[self._floor[route.robot]] += _LOST if route.lost else _IDLE
        if not targets:
            return NoRoute(NoRouteReason.STAY)
        remaining, successors = self._graph.distances(targets, weights)
        node = min(self._entries[start], key=remaining.__getitem__)
        if remaining[node] == math.inf:
            return NoRoute(NoRouteReason.CLOSED)
        path = [self._points[start]]
        while node >= 0:
            path.append(self._points[node])
            node = successors[node]
        path = list(dict.fromkeys(path if goal is None else [*path, self._points[goal]]))
        steps = np.array(wanted_steps(path))
        names = [
            name
            for name, stays in self._stays.items()
            if len(close_pairs(np.array(stays), steps, self._graph.clearance)[0])
        ]
        return NoRoute(NoRouteReason.BLOCKED, tuple(sorted(names)), tuple(path[-POINTS_MAX:]))

    def _proposal(
        self, times: Timetable, kept: list[int], to_goal: list[Visit], onward: list[Visit]
    ) -> PlannedRoute | NoRoute:
        query, old, working = self._query, self._old, self._goal is not None
        points = (*self._kept, *(self._points[visit.node] for visit in to_goal + onward))
        if not (working or onward or old.paused) and points == old.points[self._first :]:
            return NoRoute(NoRouteReason.STAY)
        if len(points) > POINTS_MAX:
            return NoRoute(NoRouteReason.GAVE_UP)
        arrivals = kept + [visit.time for visit in to_goal + onward]
        goal = len(kept) - 1 + len(to_goal)
        operation = propose_route(
            self._view,
            query.robot,
            points,
            arrivals,
            times.arrivals,
            start=self._first,
            keep=len(kept) - 1,
            tag=query.tag,
            goal=goal if working else 0,
            work_ms=self._work if working else 0,
            speed=self._speed,
            pause=query.pause and working,
            last=query.last,
        )
        index, former = (goal, old.goal) if working else (-1, -1)
        former_ms = times.arrivals[query.robot][min(former, len(old.points) - 1)]
        return PlannedRoute(operation, points, arrivals[index] / 1000, former_ms / 1000)


def _parks(ends: set[int]) -> Callable[[Visit], bool]:
    return lambda visit: visit.until == FOREVER and visit.node in ends


def _trail(visit: Visit) -> list[Visit]:
    """Return the visits after the first one of a search."""
    trail = []
    while visit.parent:
        trail.append(visit)
        visit = visit.parent
    return trail[::-1]
