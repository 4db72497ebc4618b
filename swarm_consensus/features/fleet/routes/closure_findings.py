"""The findings about closed floor: it keeps a robot from its goal, or a robot stands on it."""

from __future__ import annotations

from collections.abc import Callable, Sequence
import shlex

from swarm_consensus.core.base.geometry.types import Point, PointMm, point_to_metres, point_to_mm
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.interface.findings import and_more, first_seen
from swarm_consensus.features.fleet.routes.finding_kinds import (
    GOAL_CLOSED_OFF,
    ROBOT_IN_CLOSED_AREA,
)
from swarm_consensus.features.fleet.routes.protocol.obstacles import axis_gaps_mm, centre_of
from swarm_consensus.features.fleet.routes.protocol.operations import FloorClosure
from swarm_consensus.features.fleet.routes.protocol.view import RouteView
from swarm_consensus.features.fleet.site.blockages import PASSING_S

# A goal is reported after this long if an area closes it off that only a person reopens.
CLOSED_OFF_S = 10
# A blockage continues if the robot is closed off again within this time, as after a further try.
RETRY_NS = 60 * SECOND
# A robot has this long to leave a closed area.
LEAVE_S = 45


class ClosureFindings:
    """
    Observes one robot.

    :param location_near: returns the name of the location next to a point, or ''.
    """

    def __init__(self, location_near: Callable[[PointMm], str]) -> None:
        self._location_near = location_near
        # The first and the last time of the present blockage; None before the first one.
        self._closed_off_ns: tuple[int, int] | None = None
        # Since when the robot has been in each closed area.
        self._inside_since_ns: dict[str, int] = {}

    def closed_off(self, barriers: Sequence[FloorClosure], now_ns: int) -> Finding | None:
        """Note that closed floor keeps the robot from its goal, and report that if it lasts."""
        since_ns, last_ns = self._closed_off_ns or (now_ns, now_ns)
        if now_ns - last_ns > RETRY_NS:
            since_ns = now_ns
        self._closed_off_ns = since_ns, now_ns
        lasting = [each for each in barriers if not each.until_ms]
        if now_ns - since_ns < (CLOSED_OFF_S if lasting else PASSING_S) * SECOND:
            return None
        if not barriers:
            # The planner has further rules, such as for a robot that is inside an area.
            text = 'closed floor leaves the robot no way to its goal'
            fix = '`swarm routes` lists the closed areas; reopen one, or cancel the goal'
            return GOAL_CLOSED_OFF.finding(text, fix)
        closure = (lasting or barriers)[0]
        name = closure.name
        place = self._place(centre_of(closure))
        if lasting:
            text = f"the closed area '{name}' {place} leaves the robot no way to its goal"
            fix = f'run `swarm routes reopen {shlex.quote(name)}`, or cancel the goal'
        else:
            text = f"an obstacle {place} leaves the robot no way to its goal; it closes '{name}'"
            fix = 'remove the obstacle, or cancel the goal'
        return GOAL_CLOSED_OFF.finding(text + and_more(len(barriers), 'closed area'), fix)

    def inside(
        self, view: RouteView, position: Point | None, radius_mm: int, now_ns: int
    ) -> Finding | None:
        """Take the robot's position, and report it if it stays in an operator's closed area."""
        names = []
        if position is not None:
            at = point_to_mm(position)
            areas = [each for each in view.closures.values() if each.area and not each.by]
            names = sorted(each.name for each in areas if max(axis_gaps_mm(each, at)) < radius_mm)
        self._inside_since_ns = first_seen(self._inside_since_ns, names, now_ns)
        for name, since_ns in self._inside_since_ns.items():
            if now_ns - since_ns >= LEAVE_S * SECOND:
                place = self._place(centre_of(view.closures[name]))
                return ROBOT_IN_CLOSED_AREA.finding(
                    f"the robot has not left the closed area '{name}' {place}",
                    'give it a goal or a parking spot outside, or drive it out by hand',
                )
        return None

    def _place(self, point: PointMm) -> str:
        x_m, y_m = point_to_metres(point)
        location = self._location_near(point)
        return f'{f"near {location}" if location else "at"} ({x_m:.1f}, {y_m:.1f})'
