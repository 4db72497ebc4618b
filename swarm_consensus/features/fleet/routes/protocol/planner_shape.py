"""
Gives a leg that the search has found the shape in which it is held and driven.

Its corners are rounded where the floor is free at that time, and its steps are divided, so that
the robot releases floor sooner and waits nearer to the robot ahead. To the table these are
ordinary steps, so other robots keep their distance from the rounded line.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from itertools import pairwise
import math
from typing import NamedTuple

from swarm_consensus.core.base.geometry.segments import Segment
from swarm_consensus.core.base.geometry.types import PointMm, point_to_metres, point_to_mm
from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.features.fleet.routes.protocol.closures import is_near_closure
from swarm_consensus.features.fleet.routes.protocol.operations import FloorClosure
from swarm_consensus.features.fleet.routes.protocol.planner_times import Timetable
from swarm_consensus.features.fleet.site.graph.curves import LinePoint, smoothed
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.features.fleet.site.graph.waypoints import INFILL

# The longest step, in spacings of the graph. In a large fleet an edge stays one step, because the
# time to apply a route grows with the square of the steps per metre.
STEP_SPACINGS = 0.55
LARGE_FLEET_STEP_SPACINGS = 1.5
# For the same reason, no shorter step is divided.
STEP_FINEST_M = 0.49
# The longest step on a site with infill, whose routes are short.
INFILL_STEP_SPACINGS = 0.25


class TimedPoint(NamedTuple):
    """A point of a route, and the estimated arrival there."""

    point: PointMm
    time_ms: int


class LegShaper:
    """Shapes the legs of one plan."""

    def __init__(
        self,
        roadmap: Roadmap,
        timetable: Timetable,
        closures: Collection[FloorClosure],
        *,
        clearance_mm: int,
        speed_mm_per_s: int,
        is_large_fleet: bool,
    ) -> None:
        self._roadmap = roadmap
        self._timetable = timetable
        self._closures = closures
        self._clearance_mm = clearance_mm
        self._speed_mm_per_s = speed_mm_per_s
        spacings = LARGE_FLEET_STEP_SPACINGS if is_large_fleet else STEP_SPACINGS
        self._step_max_m = max(STEP_FINEST_M, spacings * roadmap.graph.spacing)
        if INFILL in roadmap.graph.kinds:
            self._step_max_m = INFILL_STEP_SPACINGS * roadmap.graph.spacing

    def shaped(
        self, start: TimedPoint, leg: Sequence[TimedPoint], heading: complex = 0j
    ) -> list[TimedPoint]:
        """Return the points after `start` that replace a leg. See `smoothed` for `heading`."""
        path = [start, *leg]

        def is_allowed(a: LinePoint, b: LinePoint) -> bool:
            return self._is_free(
                Segment.between(point_to_mm(a.point), point_to_mm(b.point)),
                from_ms=path[math.floor(a.along)].time_ms,
                until_ms=path[math.ceil(b.along)].time_ms,
            )

        line = smoothed(
            self._roadmap, [point_to_metres(each.point) for each in path], is_allowed, heading
        )
        points = [each for step in pairwise(line) for each in self._divided(*step)]
        return [TimedPoint(point_to_mm(x.point), self._time_ms(path, x.along)) for x in points]

    def _time_ms(self, path: Sequence[TimedPoint], along: float) -> int:
        """Return the time at a place of a path. A robot waits before an edge, not on it."""
        before = path[math.floor(along)]
        after = path[math.ceil(along)]
        left_mm = (math.ceil(along) - along) * math.dist(before.point, after.point)
        return after.time_ms - int(left_mm * MS_PER_S / self._speed_mm_per_s)

    def _is_free(self, step: Segment, *, from_ms: int, until_ms: int) -> bool:
        if is_near_closure(self._closures, step, self._clearance_mm):
            return False
        gaps = self._timetable.gaps(step)
        return any(opens_ms <= from_ms and until_ms <= closes_ms for opens_ms, closes_ms in gaps)

    def _divided(self, start: LinePoint, end: LinePoint) -> list[LinePoint]:
        """Return the points of a step after its start. A new route may begin on any of them."""
        roadmap = self._roadmap
        # Such a route could turn back on a one-way edge.
        if roadmap.graph.is_route_graph:
            return [end]
        count = math.ceil(abs(end.at - start.at) / self._step_max_m)
        inner = [start.towards(end, number / count) for number in range(1, count)]
        if roadmap.outline is not None:
            inner = [each for each in inner if roadmap.has_room_to_turn(each.point)]
        return [*inner, end]
