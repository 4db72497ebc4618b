"""The floor that an agent claims: a point under its robot, or the line to a dock."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from swarm_consensus.core.base.geometry.segments import Segment
from swarm_consensus.core.base.geometry.types import PointMm, point_to_metres
from swarm_consensus.core.base.geometry.uncertainty import error_m
from swarm_consensus.core.base.units import MM_PER_M, to_mm
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.agent_position import (
    DockLine,
    DockLines,
    DockStage,
    RobotPosition,
)
from swarm_consensus.features.fleet.routes.protocol.agent_state import (
    ActiveRoute,
    AgentGoal,
    PendingProposal,
    PendingRequests,
    RouteKind,
)
from swarm_consensus.features.fleet.routes.protocol.agent_tracker import nearest
from swarm_consensus.features.fleet.routes.protocol.agent_width import FloorWidth
from swarm_consensus.features.fleet.routes.protocol.parking import can_claim, gaps_mm

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.routes.protocol.planner import RoutePlanner
    from swarm_consensus.features.fleet.routes.protocol.view import RobotRoute, RouteView

# A robot holds what it drives in this time, and one step, since the table counts from the last
# point passed. MPPI slows down 2.8 s before the end of its path, and the rest is for the commit.
# More floor would delay others when the robot stalls.
HORIZON_S = 3.5
HORIZON_STEP_M = 0.45
HORIZON_MIN_M = 1.4
# A goal that is nearer than this to a charger's location is that charger.
SAME_POINT_MM = 10


class FloorClaims:
    """Proposes one robot's claims, and tracks whether it holds the line of its charger."""

    def __init__(
        self,
        robot: str,
        planner: RoutePlanner,
        *,
        pending: PendingRequests,
        position: RobotPosition,
        width: FloorWidth,
        graph: str,
        docks: tuple[DockLine, ...],
    ) -> None:
        self._robot = robot
        self._planner = planner
        self._pending = pending
        self._position = position
        self._width = width
        self._graph = graph
        self._docks = DockLines(docks)
        # The stage of the last step in which the robot had a position and was not driven by hand.
        self.dock_stage = DockStage.AWAY

    def propose_claim(
        self,
        view: RouteView,
        points: tuple[PointMm, ...],
        clearance_mm: int,
        kind: RouteKind,
        speed_mps: float,
    ) -> None:
        """Claim one point, or the line from a dock."""
        horizon_m = HORIZON_S * speed_mps + HORIZON_STEP_M
        claim = ops.ClaimFloor(
            robot=self._robot,
            base=view.version,
            tag=self._pending.new_ticket(),
            at=points[-1],
            clearance=clearance_mm,
            horizon=to_mm(max(HORIZON_MIN_M, horizon_m)),
            graph=self._graph,
            dock=points[:-1],
        )
        self._pending.propose(claim, PendingProposal(start=None, kind=kind))

    def choose_point(self, view: RouteView, at: PointMm) -> PointMm:
        """
        Return the point to claim for a position: a waypoint or a held point if one is near.

        Lanes and parking spots have no slack, so a localization error would cause a conflict.
        """
        roadmap = self._planner.roadmap
        clearance = self._width.clearance
        # The true centre must stay within the leeway of the point.
        leeway_mm = clearance.needed_mm / 2 - roadmap.radius * MM_PER_M
        error_mm = error_m(clearance.deviation_m) * MM_PER_M
        slack_mm = min(self._position.tolerance_mm, leeway_mm - error_mm)
        waypoints = roadmap.entries(point_to_metres(at))
        candidates = [self._planner.graph.points[waypoint] for waypoint in waypoints[:1]]
        if row := view.routes.get(self._robot):
            held = nearest(at, row.held_points)
            held_slack_mm = min(slack_mm, to_mm(clearance.rule.leeway_m(row.clearance)))
            # A wider margin moves the waypoints, perhaps towards a neighbour.
            if row.clearance < clearance.least_mm and math.dist(held, at) <= held_slack_mm:
                return held
            candidates.append(held)
        near = [*(point for point in candidates if math.dist(point, at) <= slack_mm), at]
        return next((point for point in near if self._is_clear(view, point)), near[0])

    def _is_clear(self, view: RouteView, point: PointMm) -> bool:
        """Return whether the narrowest claim of a point would conflict with no other robot."""
        least_mm = self._width.clearance.least_mm
        gaps = gaps_mm(view, self._robot, (point,))
        return all(gap >= max(least_mm, view.routes[x].clearance) for x, gap in gaps.items())

    def update_docking(
        self, view: RouteView, route: ActiveRoute | None, goal: AgentGoal, at: PointMm
    ) -> tuple[DockLine | None, bool]:
        """
        Update `dock_stage`, and ask other robots to leave the line of the goal's dock.

        :returns: the line that the robot is on, if it is free; and whether the robot should leave
            its route once it is at rest.
        """
        self.dock_stage = DockStage.AWAY
        line = self._docks.under(at, self._position.tolerance_mm)
        if line is None:
            return None, False
        # The dock guides the robot along the line, so the least clearance is enough there.
        least_mm = self._width.parting_mm(view, line.points)
        is_free = can_claim(view, self._robot, Segment.between(*line.points), least_mm)
        free_line = line if is_free else None
        row = view.routes.get(self._robot)
        if not (row and route and _is_goal_at(goal, line.charger)):
            return free_line, False
        if self._holds_line(row, route, line):
            self.dock_stage = DockStage.DOCKED
            goal.wanted = ()
            return free_line, False
        has_arrived = self._position.is_near(line.charger)
        if has_arrived:
            self.dock_stage = DockStage.WAITING
            goal.wanted = line.points
        # Ending the route also sends away the robots that queue behind it.
        may_have_queue = has_arrived and len(row.points) > 1
        return free_line, is_free or may_have_queue

    def _holds_line(self, row: RobotRoute, route: ActiveRoute, line: DockLine) -> bool:
        """Return whether the route is the claim of a line, and none of it is being given up."""
        is_whole = row.points == line.points and route.tracker.reached == 0
        return is_whole and not self._pending.proposals


def _is_goal_at(goal: AgentGoal, point: PointMm) -> bool:
    if goal.point is None:
        return False
    x_m, y_m = goal.point
    return math.dist((x_m * MM_PER_M, y_m * MM_PER_M), point) < SAME_POINT_MM
