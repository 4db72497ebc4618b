"""Asks a robot's driver about the obstacles near it, and turns its reports into operations."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
import math
from typing import TYPE_CHECKING

from swarm_consensus.core.base.geometry.segments import near_box, rows_of
from swarm_consensus.core.base.geometry.types import Point, PointMm, point_to_metres, point_to_mm
from swarm_consensus.core.base.units import SECOND, to_metres, to_mm
from swarm_consensus.features.fleet.routes.messages import ObstacleQuery, ObstacleReport
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.agent_tracker import nearest
from swarm_consensus.features.fleet.routes.protocol.barriers import barriers
from swarm_consensus.features.fleet.routes.protocol.obstacles import (
    SEEN_MS,
    ObstacleMemory,
    axis_gaps_mm,
    box_gaps_mm,
    centre_of,
    obstacles_in,
    overlap,
)
from swarm_consensus.features.fleet.routes.protocol.parking import wanted_steps
from swarm_consensus.features.fleet.routes.protocol.view import RouteView
from swarm_consensus.features.fleet.site.graph.waypoints import PASSAGE

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.routes.protocol.planner import RoutePlanner

# The driver is asked at this interval about the obstacles within this distance.
QUERY_NS = SECOND
NEAR_MM = 4000
# After a proposal, answers are ignored for this long, so that it is not repeated before its commit.
PROPOSAL_NS = 3 * SECOND
# The same for sightings. It is shorter, since the robot drives on.
SIGHTING_NS = SECOND
# A sighting matters if it is on this length of the route.
AHEAD_MM = 4500
# A route passes an obstacle that was seen from afar with this gap instead of the leeway, since the
# controller sees it too. If the robot stalls there nevertheless, its report closes all of it.
PASSING_GAP_MM = 100


class ObstacleWatch:
    """The obstacles as one robot sees them."""

    def __init__(self, robot: str) -> None:
        self._robot = robot
        self._memory = ObstacleMemory(robot)
        self._observed: RouteView | None = None
        self._query_due_ns = 0
        self._proposal_due_ns = 0
        self._sighting_due_ns = 0

    def observe(self, view: RouteView) -> None:
        """Take the present version of the table."""
        if view is not self._observed:
            self._observed = view
            self._memory.observe(view)

    def queries(self, view: RouteView, here: Point, now_ns: int) -> list[ObstacleQuery]:
        """Return the queries that are due."""
        if not view.closures or now_ns < self._query_due_ns:
            return []
        self._query_due_ns = now_ns + QUERY_NS
        at = point_to_mm(here)
        return [
            ObstacleQuery(each.name, (*point_to_metres(each.a), *point_to_metres(each.b)))
            for each in obstacles_in(view)
            if math.hypot(*axis_gaps_mm(each, at)) < NEAR_MM
        ]

    def close(self, view: RouteView, report: ObstacleReport) -> ops.CloseFloor | None:
        """Return the operation for a new obstacle; None if the table has too many."""
        return self._memory.close(view, *_box_of(report))

    def on_sighting(
        self, view: RouteView, report: ObstacleReport, planner: RoutePlanner, now_ns: int
    ) -> ops.CloseFloor | None:
        """Return the operation for a thing that stands on the route, if a way leads around it."""
        row = view.routes.get(self._robot)
        if row is None or now_ns < self._sighting_due_ns:
            return None
        has_goal = row.reached < row.goal < len(row.points)
        ahead = row.points[row.reached : row.goal + 1 if has_goal else None]
        if not is_on_path(report, _beginning(ahead, AHEAD_MM), planner):
            return None
        close = self._memory.close(view, *_area_to_close(report, planner), SEEN_MS)
        if close is None or _is_robot(view, self._robot, centre_of(close.closure)):
            return None
        closure = close.closure
        if any(overlap(closure, each) for each in obstacles_in(view)):
            return None
        self._sighting_due_ns = now_ns + SIGHTING_NS
        # Without another way the robot drives on, since a person may leave before it has stalled.
        closed = replace(view, closures={**view.closures, closure.name: closure})
        if has_goal and closure in barriers(planner, closed, self._robot, ahead[-1]):
            return None
        return close

    def on_answer(
        self, view: RouteView, report: ObstacleReport, now_ns: int
    ) -> ops.CloseFloor | ops.ReopenFloor | None:
        """Return the operation that an answer calls for. It never concerns an operator's area."""
        closure = next((each for each in obstacles_in(view) if each.name == report.name), None)
        if closure is None or now_ns < self._proposal_due_ns:
            return None
        change: ops.CloseFloor | ops.ReopenFloor | None = ops.ReopenFloor(closure.name)
        if report.present:
            change = self._memory.prolong(view, closure)
        if change is not None:
            self._proposal_due_ns = now_ns + PROPOSAL_NS
        return change


def is_on_path(report: ObstacleReport, path: Sequence[PointMm], planner: RoutePlanner) -> bool:
    """Return whether a robot that follows a path would touch what a report shows."""
    half_width_mm = to_mm(planner.roadmap.shape.half_width_m)
    return bool(near_box(rows_of(wanted_steps(path)), *_box_of(report), half_width_mm).any())


def _box_of(report: ObstacleReport) -> tuple[PointMm, PointMm]:
    a_x, a_y, b_x, b_y = report.corners
    return point_to_mm((a_x, a_y)), point_to_mm((b_x, b_y))


def _beginning(path: Sequence[PointMm], length_mm: int) -> Sequence[PointMm]:
    """Return the first steps of a path that together have at least a length."""
    way_mm = 0.0
    for index in range(1, len(path)):
        way_mm += math.dist(path[index - 1], path[index])
        if way_mm >= length_mm:
            return path[: index + 1]
    return path


def _is_robot(view: RouteView, observer: str, point: PointMm) -> bool:
    """Return whether a thing at a point may be another robot, since that holds the floor there."""
    return any(
        math.dist(point, nearest(point, route.held_points)) < route.clearance / 2
        for name, route in view.routes.items()
        if name != observer
    )


def _area_to_close(report: ObstacleReport, planner: RoutePlanner) -> tuple[PointMm, PointMm]:
    """Return the area for a sighting, such that routes pass the thing with PASSING_GAP_MM."""
    roadmap = planner.roadmap
    seen = _box_of(report)
    kept_mm = planner.graph.site_clearance // 2
    passing_mm = to_mm(roadmap.radius) + PASSING_GAP_MM
    spare_mm = max(0, kept_mm - passing_mm)
    # Routes keep their distance along each axis, which is more than needed at a corner. A door has
    # only one row of waypoints, so that excess could close it.
    reach_m = to_metres(math.dist(*seen) + 2 * kept_mm)
    for waypoint in roadmap.waypoints_within(point_to_metres(seen[0]), reach_m):
        gaps_mm = box_gaps_mm(*seen, planner.graph.points[waypoint])
        if roadmap.graph.kinds[waypoint] == PASSAGE and math.hypot(*gaps_mm) >= passing_mm:
            spare_mm = max(spare_mm, kept_mm + 1 - max(gaps_mm))
    return _shrunk(*seen, spare_mm)


def _shrunk(a: PointMm, b: PointMm, by_mm: int) -> tuple[PointMm, PointMm]:
    """Return a box whose sides have moved inwards, at most to its centre."""
    x, y = ((p + q) // 2 for p, q in zip(a, b, strict=True))
    half_x, half_y = (max(0, abs(p - q) // 2 - by_mm) for p, q in zip(a, b, strict=True))
    return (x - half_x, y - half_y), (x + half_x, y + half_y)
