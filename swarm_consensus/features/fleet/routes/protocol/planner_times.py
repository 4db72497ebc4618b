"""
Estimates when the routes in the table use the floor, and finds the gaps between them.

All times are in ms from now. They only guide the planner: safety rests on the order alone.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from itertools import pairwise
import math

import numpy as np

from swarm_consensus.core.base.geometry.segments import Segment, close_pairs, rows_of
from swarm_consensus.core.base.geometry.types import PointMm
from swarm_consensus.core.base.units import MM_PER_M, MS_PER_S
from swarm_consensus.features.fleet.routes.protocol.ordering import NO_ARRAYS
from swarm_consensus.features.fleet.routes.protocol.planner_graph import Part, PlannerGraph
from swarm_consensus.features.fleet.routes.protocol.view import RobotRoute, RouteView
from swarm_consensus.features.fleet.site.graph.lanes import PLAIN_LANE, LaneRule

# A start and an end in ms. It is a plain tuple, like a point, because each plan sorts thousands.
Interval = tuple[int, int]
# The end of an interval that does not end. It is an integer, so that times stay exact.
FOREVER_MS = 2**60

# The time from passing a point until the next robot learns of it through the log.
_LAG_MS = 300
# A robot that is this late on one step has stalled.
_OVERDUE_MS = 1000
# A stalled robot is expected to stay at least this long.
_STALL_MS = 6000
# A robot at work is expected to need at least this much longer, unless its whole work is shorter.
_WORK_LEFT_MIN_MS = 1000
# The speed that is assumed for a route that states none.
_DEFAULT_SPEED_MM_PER_S = 500
_STEPS_PER_PAUSE = 64


# Returns the rule of the step from one point to another.
LaneOf = Callable[[PointMm, PointMm], LaneRule]


def drive_time_ms(length_mm: float, speed_mm_per_s: float, lane: LaneRule) -> int:
    """Return the time for a length. It is at least 1 ms, so times rise along a route."""
    if lane is not PLAIN_LANE:
        speed_mm_per_s = MM_PER_M * lane.limited_mps(speed_mm_per_s / MM_PER_M)
    return int(length_mm * MS_PER_S / speed_mm_per_s) + 1


class RouteEstimates:
    """
    The times of all routes, if each robot moves as soon as the order allows.

    :param slack_ms: by robot, how much later than necessary the others follow it.
    :ivar arrivals_ms: by robot, when it arrives at each point; 0 for the points that it reached.
    :ivar departures_ms: by robot, when it begins the step to each point.
    """

    def __init__(
        self,
        view: RouteView,
        pause: Callable[[], None],
        lane_of: LaneOf,
        slack_ms: Mapping[str, int],
    ) -> None:
        self._slack_ms = slack_ms
        self.view = view
        self._lane_of = lane_of
        self._pause = pause
        self.arrivals_ms = {name: [0] * (route.reached + 1) for name, route in view.routes.items()}
        self.departures_ms = {name: list(times) for name, times in self.arrivals_ms.items()}

        # Maps the key of a step to the keys of the steps that it waits for.
        self._awaited: dict[int, list[int]] = defaultdict(list)
        _, order = view.arrays or NO_ARRAYS
        for waiting, awaited in zip(*order.tolist(), strict=True):
            self._awaited[waiting].append(awaited)
        # When other robots learn that a step is finished, by its key. FOREVER_MS until estimated.
        self._released_ms: dict[int, int] = defaultdict(lambda: FOREVER_MS)
        for route in view.routes.values():
            # A stay is never finished, so a wait for one must not stop the estimate.
            self._released_ms[route.key_of(len(route.points))] = 0
        # The routes whose estimate cannot continue before that of a step, by the key of that step.
        self._suspended: dict[int, list[RobotRoute]] = defaultdict(list)

        ready = list(view.routes.values())
        while ready:
            ready += self._advance(ready.pop())

    def has_wait(self, route: RobotRoute, step: int) -> bool:
        """Return whether a step of a route waits for another robot."""
        return route.key_of(step) in self._awaited

    def _advance(self, route: RobotRoute) -> list[RobotRoute]:
        """Estimate a route up to a wait of unknown length; return the routes that can resume."""
        points = route.points
        speed_mm_per_s = route.speed or _DEFAULT_SPEED_MM_PER_S
        arrivals_ms = self.arrivals_ms[route.robot]
        departures_ms = self.departures_ms[route.robot]
        released_ms = self._released_ms
        lag_ms = _LAG_MS + self._slack_ms.get(route.robot, 0)
        base_key = route.key_of(0)
        resumed: list[RobotRoute] = []
        for step in range(len(arrivals_ms), len(points)):
            key = base_key + step
            departure_ms = arrivals_ms[-1]
            ends = points[step - 1], points[step]
            drive_ms = drive_time_ms(math.dist(*ends), speed_mm_per_s, self._lane_of(*ends))
            if step == route.goal + 1:
                departure_ms += _work_left_ms(self.view, route)
            if awaited := self._awaited.get(key):
                latest = max(awaited, key=released_ms.__getitem__)
                if released_ms[latest] == FOREVER_MS:
                    self._suspended[latest].append(route)
                    break
                departure_ms = max(departure_ms, released_ms[latest])
            elif step == route.reached + 1 and step <= route.held:
                departure_ms += _stall_ms(self.view, route, drive_ms)
            arrival_ms = departure_ms + drive_ms
            departures_ms.append(departure_ms)
            arrivals_ms.append(arrival_ms)
            released_ms[key] = arrival_ms + lag_ms
            resumed += self._suspended.pop(key, ())
            if step % _STEPS_PER_PAUSE == 0:
                self._pause()
        return resumed


def _work_left_ms(view: RouteView, route: RobotRoute) -> int:
    """Return how long a robot is still expected to stay at its goal."""
    if route.reached < route.goal:
        return route.work_ms
    if not route.paused:
        return 0
    worked_ms = view.time_ms - route.reported_ms
    # A robot that has overrun its announced work is expected to need as long again as the overrun.
    left_ms = abs(route.work_ms - worked_ms)
    return max(left_ms, min(route.work_ms, _WORK_LEFT_MIN_MS))


def _stall_ms(view: RouteView, route: RobotRoute, expected_ms: int) -> int:
    """Return the further delay of a robot that is overdue on a step that it holds."""
    overdue_ms = view.time_ms - route.reported_ms - expected_ms
    return max(_STALL_MS, overdue_ms) if overdue_ms > _OVERDUE_MS else 0


class Timetable:
    """
    When the floor is free for one robot.

    :param estimates: they include the robot's present route, so following it remains a solution.
    :param passed: robots that are assumed to wait at the end of what they hold.
    """

    def __init__(
        self,
        graph: PlannerGraph,
        estimates: RouteEstimates,
        robot: str,
        pause: Callable[[], None],
        passed: Collection[str] = (),
    ) -> None:
        self._graph = graph
        self._estimates = estimates
        # When another robot is on a part of the graph.
        self._on_part: dict[int, list[Interval]] = defaultdict(list)
        # When a part is excluded by a robot that is off the graph, or has a wider clearance. It
        # is filled as the search advances.
        self._beside_part: dict[int, list[Interval]] = {}
        # The segments of those robots, and at the same index the clearance and time of each.
        self._off_graph_segments: list[Segment] = []
        self._off_graph_clearances_mm: list[int] = []
        self._off_graph_times: list[Interval] = []
        for name, route in estimates.view.routes.items():
            if name != robot:
                self._reserve(route, is_passed=name in passed)
                pause()
        self._off_graph_array = rows_of(self._off_graph_segments)
        self._off_graph_clearances = np.array(self._off_graph_clearances_mm, np.int64)
        self._gaps: dict[Part, list[Interval]] = {}

    def gaps(self, part: Part) -> list[Interval]:
        """Return the safe intervals of a part, in order."""
        gaps = self._gaps.get(part)
        if gaps is None:
            gaps = _gaps_between(self._busy_times(part))
            self._gaps[part] = gaps
        return gaps

    def _busy_times(self, part: Part) -> list[Interval]:
        """Return the intervals in which another robot excludes a part. They may overlap."""
        graph = self._graph
        if isinstance(part, int):
            near = graph.near(part)
            if part not in self._beside_part and self._off_graph_times:
                self._compute_beside_around(part)
            busy = list(self._beside_part.get(part, ()))
        else:
            near = graph.touching(part, graph.clearance)
            _, found = close_pairs(
                np.array([part]), self._off_graph_array, self._off_graph_clearances
            )
            busy = [self._off_graph_times[index] for index in found]
        for each in self._on_part.keys() & near:
            busy += self._on_part[each]
        return busy

    def _compute_beside_around(self, part: int) -> None:
        batch = [each for each in self._graph.around(part) if each not in self._beside_part]
        in_batch, found = close_pairs(
            self._graph.segments[batch], self._off_graph_array, self._off_graph_clearances
        )
        times = [self._off_graph_times[index] for index in found.tolist()]
        bounds = np.searchsorted(in_batch, range(len(batch) + 1)).tolist()
        for each, (first, end) in zip(batch, pairwise(bounds), strict=True):
            self._beside_part[each] = times[first:end]

    def _reserve(self, route: RobotRoute, *, is_passed: bool) -> None:
        """Mark the floor of another robot's route as busy."""
        graph = self._graph
        clearance_mm = max(route.clearance, graph.clearance)
        # The graph knows which parts exclude each other only for its own clearance.
        numbers = graph.numbers if clearance_mm == graph.clearance else {}
        for start, end, interval in self._floor_use(route, is_passed=is_passed):
            number = numbers.get((start, end))
            if number is not None:
                self._on_part[number].append(interval)
                continue
            segment = Segment.between(start, end)
            self._off_graph_segments.append(segment)
            self._off_graph_clearances_mm.append(clearance_mm)
            self._off_graph_times.append(interval)

    def _floor_use(
        self, route: RobotRoute, *, is_passed: bool
    ) -> Iterator[tuple[PointMm, PointMm, Interval]]:
        """Yield the two ends of each line that a robot drives or stands on, and when it does."""
        points = route.points
        arrivals_ms = self._estimates.arrivals_ms[route.robot]
        departures_ms = self._estimates.departures_ms[route.robot]
        held = self._held_at_commit(route)
        may_never_leave = route.lost or bool(route.conflicts)
        last = len(points) - 1
        if is_passed:
            last = min(held, last)
            yield points[last], points[last], (0, FOREVER_MS)
        for step in range(route.reached + 1, last + 1):
            start = points[step - 1]
            from_ms = 0 if step <= held else departures_ms[step] - _LAG_MS
            until_ms = FOREVER_MS if may_never_leave else arrivals_ms[step] + _LAG_MS
            yield start, points[step], (from_ms, until_ms)
            if departures_ms[step] > arrivals_ms[step - 1]:
                yield start, start, (arrivals_ms[step - 1], departures_ms[step])
        yield points[-1], points[-1], (arrivals_ms[-1], FOREVER_MS)

    def _held_at_commit(self, route: RobotRoute) -> int:
        """Return the last step that a route may hold by the time that a proposal is committed."""
        held = route.held
        last = route.goal if route.paused else len(route.points) - 1
        further_mm = 0.0
        while held < last and further_mm < self._graph.site_clearance:
            if self._estimates.has_wait(route, held + 1):
                break
            further_mm += math.dist(*route.points[held : held + 2])
            held += 1
        return held


def _gaps_between(busy: list[Interval]) -> list[Interval]:
    """Return the intervals from 0 to FOREVER_MS that no busy interval covers."""
    gaps = []
    free_from_ms = 0
    for start_ms, end_ms in sorted(busy):
        if start_ms > free_from_ms:
            gaps.append((free_from_ms, start_ms))
        if end_ms > free_from_ms:
            free_from_ms = end_ms
    if free_from_ms < FOREVER_MS:
        gaps.append((free_from_ms, FOREVER_MS))
    return gaps
