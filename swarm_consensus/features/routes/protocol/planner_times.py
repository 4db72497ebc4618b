"""Estimates when the routes in the table use the floor, and finds the gaps between them."""

from __future__ import annotations

from collections import defaultdict
import math

import numpy as np

from swarm_consensus.features.routes.protocol.geometry import close_pairs
from swarm_consensus.features.routes.protocol.planner_graph import Part, PlannerGraph, Segment
from swarm_consensus.features.routes.protocol.view import RobotRoute, RouteView

Interval = tuple[int, int]
FOREVER = 2**60
# The time in ms from passing a point until the next robot learns of it.
_LAG = 300


def duration(length: float, speed: int) -> int:
    """Return the time in ms for a length in mm, at a speed in mm/s."""
    return int(length * 1000 / speed) + 1


class Timetable:
    """The times in ms from now, if each robot moves as soon as the order allows."""

    def __init__(self, graph: PlannerGraph, view: RouteView, robot: str) -> None:
        self._graph = graph
        self._waits: dict[tuple[str, int], list[tuple[str, int]]] = defaultdict(list)
        for name, step, other, passed in view.all_waits():
            if view.routes[other].reached < passed < len(view.routes[other].points):
                self._waits[name, step].append((other, passed))
        self.arrivals = {name: [0] * (route.reached + 1) for name, route in view.routes.items()}
        self._departures = {name: list(times) for name, times in self.arrivals.items()}
        # The robot's present route counts here, so that following it remains a solution.
        self._estimate(view)
        self._visits: dict[int, list[Interval]] = defaultdict(list)
        self._beside: dict[int, list[Interval]] = defaultdict(list)
        self._off_graph: dict[int, list[tuple[Segment, Interval]]] = defaultdict(list)
        for name, route in view.routes.items():
            if name != robot:
                self._enter(route)
        self._arrays = {
            clearance: np.array([segment for segment, _ in steps])
            for clearance, steps in self._off_graph.items()
        }
        self._gaps: dict[Part, list[Interval]] = {}

    def gaps(self, part: Part) -> list[Interval]:
        """Return the safe intervals of a part, in order."""
        if part in self._gaps:
            return self._gaps[part]
        if isinstance(part, int):
            near, busy = self._graph.near(part), self._beside[part]
        else:
            near, busy = self._graph.touching(part, self._graph.clearance), []
            for clearance, steps in self._off_graph.items():
                found = close_pairs(np.array([part]), self._arrays[clearance], clearance)[1]
                busy += [steps[each][1] for each in found]
        for each in self._visits.keys() & near:
            busy += self._visits[each]
        gaps, free = [], 0
        for start, end in sorted(busy):
            if start > free:
                gaps.append((free, start))
            if end > free:
                free = end
        self._gaps[part] = gaps if free >= FOREVER else [*gaps, (free, FOREVER)]
        return self._gaps[part]

    def _estimate(self, view: RouteView) -> None:
        arrivals = self.arrivals
        stack = [(name, len(route.points) - 1) for name, route in view.routes.items()]
        while stack:
            name, last = stack.pop()
            route, times = view.routes[name], arrivals[name]
            for step in range(len(times), last + 1):
                ready = times[-1] + (_work_left(view, route) if step == route.goal + 1 else 0)
                if waits := self._waits.get((name, step)):
                    if unknown := [each for each in waits if len(arrivals[each[0]]) <= each[1]]:
                        stack += [(name, last), *unknown]
                        break
                    ready = max(ready, *[arrivals[other][at] + _LAG for other, at in waits])
                self._departures[name].append(ready)
                length = math.dist(route.points[step - 1], route.points[step])
                times.append(ready + duration(length, route.speed or 500))

    def _enter(self, route: RobotRoute) -> None:
        points, arrivals = route.points, self.arrivals[route.robot]
        held, clearance = route.held, max(route.clearance, self._graph.clearance)
        if (route.robot, held + 1) not in self._waits and not (route.paused and held == route.goal):
            held += 1  # This step may be held by the time that a proposal is committed.
        visits = []
        departures = self._departures[route.robot]
        for step in range(route.reached + 1, len(points)):
            start = 0 if step <= held else departures[step] - _LAG
            end = FOREVER if route.lost or route.conflicts else arrivals[step] + _LAG
            visits.append((points[step - 1] + points[step], (start, end)))
            if departures[step] > arrivals[step - 1]:
                visits.append((points[step - 1] * 2, (arrivals[step - 1], departures[step])))
        visits.append((points[-1] * 2, (arrivals[-1], FOREVER)))
        numbers = self._graph.numbers if clearance == self._graph.clearance else {}
        for segment, interval in visits:
            if (number := numbers.get(segment)) is not None:
                self._visits[number].append(interval)
            else:
                self._off_graph[clearance].append((segment, interval))
                for each in self._graph.touching(segment, clearance):
                    self._beside[each].append(interval)


def _work_left(view: RouteView, route: RobotRoute) -> int:
    if route.reached < route.goal:
        return route.work_ms
    if not route.paused:
        return 0
    return max(route.work_ms - (view.time_ms - route.reported_ms), min(route.work_ms, 1000))
