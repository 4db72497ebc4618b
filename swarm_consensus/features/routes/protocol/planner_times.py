"""Estimates when the routes in the table use the floor, and finds the gaps between them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection
import math

import numpy as np

from swarm_consensus.features.routes.protocol.geometry import close_pairs
from swarm_consensus.features.routes.protocol.ordering import NO_ARRAYS
from swarm_consensus.features.routes.protocol.parking import Segment
from swarm_consensus.features.routes.protocol.planner_graph import Part, PlannerGraph
from swarm_consensus.features.routes.protocol.view import STRIDE, RobotRoute, RouteView

Interval = tuple[int, int]
FOREVER = 2**60
# The time in ms from passing a point until the next robot learns of it.
_LAG = 300
# A robot that is this many ms late on one step has stalled, and is expected to stay so long.
_OVERDUE, _STALL = 1000, 6000


def duration(length: float, speed: int) -> int:
    """Return the time in ms for a length in mm, at a speed in mm/s."""
    return int(length * 1000 / speed) + 1


class Timetable:
    """
    The times in ms from now, if each robot moves as soon as the order allows.

    :param passed: robots that are assumed to wait at the end of what they hold.
    """

    def __init__(
        self,
        graph: PlannerGraph,
        view: RouteView,
        robot: str,
        pause: Callable[[], None],
        passed: Collection[str] = (),
    ) -> None:
        self._graph, self._pause = graph, pause
        self._waits: dict[int, list[int]] = defaultdict(list)
        for key, other in zip(*(view.arrays or NO_ARRAYS)[1].tolist(), strict=True):
            self._waits[key].append(other)
        self.arrivals = {name: [0] * (route.reached + 1) for name, route in view.routes.items()}
        self._departures = {name: list(times) for name, times in self.arrivals.items()}
        # The robot's present route counts here, so that following it remains a solution.
        self._estimate(view)
        self._visits: dict[int, list[Interval]] = defaultdict(list)
        self._beside: dict[int, list[Interval]] = defaultdict(list)
        self._off_graph: list[tuple[Segment, Interval]] = []
        for name, route in view.routes.items():
            if name != robot:
                self._enter(route, name in passed)
                pause()
        self._segments = np.array([each for each, _ in self._off_graph], np.int64).reshape(-1, 4)
        self._gaps: dict[Part, list[Interval]] = {}

    def gaps(self, part: Part) -> list[Interval]:
        """Return the safe intervals of a part, in order."""
        if part in self._gaps:
            return self._gaps[part]
        if isinstance(part, int):
            near, busy = self._graph.near(part), self._beside[part]
        else:
            near = self._graph.touching(part, self._graph.clearance)
            found = close_pairs(np.array([part]), self._segments, self._graph.clearance)[1]
            busy = [self._off_graph[each][1] for each in found]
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
        """Advance each robot until it waits for a time that is not yet known."""
        ready = list(view.routes.values())
        waiting: dict[int, list[RobotRoute]] = defaultdict(list)
        # When other robots learn that a step is finished, by its key. Nobody waits for an end.
        known = defaultdict(lambda: FOREVER, {r.slot * STRIDE + len(r.points): 0 for r in ready})
        while ready:
            route = ready.pop()
            points, speed, base = route.points, route.speed or 500, route.slot * STRIDE
            times, departures = self.arrivals[route.robot], self._departures[route.robot]
            for step in range(len(times), len(points)):
                leaves = times[-1] + (_work_left(view, route) if step == route.goal + 1 else 0)
                if waits := self._waits.get(key := base + step):
                    if (after := known[last := max(waits, key=known.__getitem__)]) == FOREVER:
                        waiting[last].append(route)
                        break
                    leaves = max(leaves, after)
                elif step == route.reached + 1 <= route.held:
                    leaves += _stall(view, route)
                departures.append(leaves)
                times.append(leaves + duration(math.dist(points[step - 1], points[step]), speed))
                known[key] = times[-1] + _LAG
                ready += waiting.pop(key, ())
                if step % 64 == 0:
                    self._pause()

    def _enter(self, route: RobotRoute, passed: bool) -> None:
        points, arrivals = route.points, self.arrivals[route.robot]
        held, clearance = route.held, max(route.clearance, self._graph.clearance)
        pauses = route.paused and held == route.goal
        if not (pauses or route.slot * STRIDE + held + 1 in self._waits):
            held += 1  # This step may be held by the time that a proposal is committed.
        visits: list[tuple[Segment, Interval]] = []
        departures = self._departures[route.robot]
        last = min(held, len(points) - 1) if passed else len(points) - 1
        if passed:
            visits.append((points[last] * 2, (0, FOREVER)))
        for step in range(route.reached + 1, last + 1):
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
                self._off_graph.append((segment, interval))
                for each in self._graph.touching(segment, clearance):
                    self._beside[each].append(interval)


def _work_left(view: RouteView, route: RobotRoute) -> int:
    if route.reached < route.goal:
        return route.work_ms
    if not route.paused:
        return 0
    # A robot that stays longer than it announced is expected to stay as long again.
    return max(abs(route.work_ms - (view.time_ms - route.reported_ms)), min(route.work_ms, 1000))


def _stall(view: RouteView, route: RobotRoute) -> int:
    """Return the further delay of a robot that is overdue on a step that it holds."""
    length = math.dist(*route.points[route.reached : route.reached + 2])
    overdue = view.time_ms - route.reported_ms - duration(length, route.speed or 500)
    return max(_STALL, overdue) if overdue > _OVERDUE else 0
