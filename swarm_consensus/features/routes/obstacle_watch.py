"""Asks a robot's driver about the obstacles near it, and turns its reports into operations."""

from __future__ import annotations

import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.geometry.types import Point, point_to_metres, point_to_mm
from swarm_consensus.features.routes.messages import ObstacleQuery, ObstacleReport
from swarm_consensus.features.routes.protocol import operations as ops
from swarm_consensus.features.routes.protocol.obstacles import (
    ObstacleMemory,
    axis_gaps_mm,
    obstacles_in,
)
from swarm_consensus.features.routes.protocol.view import RouteView

# The driver is asked at this interval about the obstacles within this distance.
QUERY_NS = SECOND
NEAR_MM = 4000
# After a proposal, answers are ignored for this long, so that it is not repeated before its commit.
PROPOSAL_NS = 3 * SECOND


class ObstacleWatch:
    """The obstacles as one robot sees them."""

    def __init__(self, robot: str) -> None:
        self._memory = ObstacleMemory(robot)
        self._observed: RouteView | None = None
        self._query_due_ns = 0
        self._proposal_due_ns = 0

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
        a_x, a_y, b_x, b_y = report.corners
        return self._memory.close(view, point_to_mm((a_x, a_y)), point_to_mm((b_x, b_y)))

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
