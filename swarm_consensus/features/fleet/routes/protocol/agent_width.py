"""
When an agent changes the width of its floor. clearance.py says which width it needs.

Only a claim changes the clearance. So a robot whose uncertainty outgrows its route stops, and
claims as wide as the held floor of the others allows. If that is still too narrow, it is *cramped*:
it waits for the others to pass, and then drives to the nearest place with room, without coming
nearer to them. If it has no such way, it asks them to move off. With room, it claims again.
Neighbours part in the same way after `site.margin` was raised.

    route that is too narrow    the robot
    ORDINARY                    stops, and claims; at its goal, only if there is room
    CLAIM                       is cramped, and claims again if there is room
    TO_ROOM                     drives to its end, and claims
"""

from __future__ import annotations

from collections.abc import Callable
import math

from swarm_consensus.core.base.geometry.types import PointMm
from swarm_consensus.features.fleet.routes.protocol.agent_state import (
    ActiveRoute,
    AgentGoal,
    RouteKind,
)
from swarm_consensus.features.fleet.routes.protocol.agent_tracker import nearest
from swarm_consensus.features.fleet.routes.protocol.clearance import ClearanceRule, RobotClearance
from swarm_consensus.features.fleet.routes.protocol.parking import gaps_mm
from swarm_consensus.features.fleet.routes.protocol.view import RouteView

# A cramped robot waits this long for the others to pass, before it drives away from them.
CRAMPED_S = 2.0
CRAMPED = 'its margin or its uncertain pose needs wider floor, and other robots are too near'
# `nearest` and `gaps_mm` are this inexact.
_ROUNDING_MM = 2


class FloorWidth:
    """Compares the clearance of one robot's route with what its localization needs."""

    def __init__(self, robot: str, rule: ClearanceRule) -> None:
        self.clearance = RobotClearance(rule)
        self._robot = robot

    def is_too_narrow(self, route: ActiveRoute) -> bool:
        """Return whether the robot's uncertainty has outgrown a route."""
        return route.clearance_mm < self.clearance.needed_mm

    def must_stop(self, route: ActiveRoute | None, goal: AgentGoal) -> bool:
        """Return whether the robot must stop on its route, to claim wider floor."""
        if route is None or not self.is_too_narrow(route):
            return False
        if route.kind is RouteKind.TO_ROOM:
            return route.has_ended
        return route.kind is RouteKind.ORDINARY and not route.is_at(goal)

    def should_change(
        self, view: RouteView, route: ActiveRoute, goal: AgentGoal, fitting_mm: Callable[[], int]
    ) -> bool:
        """
        Return whether a robot at rest claims its floor with another clearance.

        :param fitting_mm: returns the clearance that the claim would have, which takes time.
        """
        clearance = self.clearance
        if self.must_stop(route, goal):
            return True
        if self.is_too_narrow(route):
            return route.kind is not RouteKind.TO_ROOM and fitting_mm() >= clearance.needed_mm
        # The change is optional, so it must not cost the robot its way or others their order.
        if clearance.wanted_mm == route.clearance_mm or route.leads_to(goal):
            return False
        return not view.is_awaited(self._robot) and fitting_mm() == clearance.wanted_mm

    def leeway_m(self, route: ActiveRoute | None, goal: AgentGoal) -> float:
        """Return the leeway for the gate. A cramped robot needs more than it holds."""
        clearance_mm = self.clearance.needed_mm
        if route and (self.must_stop(route, goal) or not self.is_too_narrow(route)):
            clearance_mm = route.clearance_mm
        return self.clearance.rule.leeway_m(clearance_mm)

    def fitting_mm(self, view: RouteView, points: tuple[PointMm, ...]) -> int:
        """Return the clearance for a claim of some points."""
        clearance = self.clearance
        parting_mm = self.parting_mm(view, points)
        if clearance.wanted_mm == parting_mm:
            return parting_mm
        gap_mm = min(gaps_mm(view, self._robot, points).values(), default=clearance.wanted_mm)
        if parting_mm <= gap_mm + _ROUNDING_MM < clearance.least_mm:
            return max(parting_mm, clearance.rule.within(gap_mm))
        return clearance.fitting_mm(gap_mm)

    def parting_mm(self, view: RouteView, points: tuple[PointMm, ...]) -> int:
        """Return the narrowest clearance that is safe for a claim of some points."""
        row = view.routes.get(self._robot)
        if row and all(math.dist(x, nearest(x, row.held_points)) <= _ROUNDING_MM for x in points):
            return self.clearance.parting_mm(row.clearance)
        return self.clearance.parting_mm(None)

    def too_near(self, view: RouteView) -> tuple[str, ...]:
        """Return the robots whose held floor keeps this one from widening its own."""
        gaps = gaps_mm(view, self._robot, view.routes[self._robot].held_points)
        return tuple(sorted(name for name, gap in gaps.items() if gap < self.clearance.needed_mm))
