"""
How long each robot has stood, and whether it takes its place for long.

Only the route table counts, and not why a robot stands. So a confirmation, an order, a mission, a
user's goal and a fault all have the same effect.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
import math

from swarm_consensus.core.base.geometry.types import PointMm
from swarm_consensus.core.base.units import MS_PER_S, SECOND
from swarm_consensus.features.fleet.routes.protocol.view import RobotRoute, RouteView

# A place counts as taken once its robot has stood this much longer than its announced work.
TAKEN_S = 20.0
# Announced work takes the place too if it is longer than this. Robots queue for shorter work.
LONG_WORK_S = 100.0
# The place counts as free this long before the end of such work, so that the next robot sets off.
LEAD_S = 30.0
# A robot has moved if it is this far from where it stood. A new claim shifts it by less.
MOVED_MM = 300
# A robot has no path between two routes. That does not end a standstill if it is shorter than this.
BETWEEN_ROUTES_NS = 5 * SECOND
# A step may take this many times as long as at the robot's usual speed.
SLOW_FACTOR = 2
# The speed on a line without a usual speed, which is the line to a dock.
DOCK_SPEED_MM_PER_S = 100


class _Stance(Enum):
    """What the table expects of a robot."""

    AT_GOAL = auto()
    # It holds floor ahead, or it is driven by hand.
    MAY_DRIVE = auto()
    # It waits for other robots, or it is idle and makes way on request.
    NO_PATH = auto()


@dataclass(slots=True)
class _Standstill:
    """A time without a movement. The stance and the announced work are as of `seen_ns`."""

    stance: _Stance
    at: PointMm
    since_ns: int
    seen_ns: int
    work_s: float


class Standstills:
    """The standstill of each robot in the table; get it from `Core.shared`."""

    def __init__(self) -> None:
        self._by_robot: dict[str, _Standstill] = {}
        self._now_ns = 0

    def observe(self, view: RouteView, now_ns: int, *, is_halted: bool) -> None:
        """Take the table. While `is_halted`, no robot can make progress, and no time counts."""
        self._now_ns = now_ns
        if is_halted or view.unconfirmed() or view.unlocated():
            self._by_robot = {}
            return
        self._by_robot = {name: self._updated(view, route) for name, route in view.routes.items()}

    def stood_s(self, robot: str) -> float:
        """Return how long a robot has stood at its goal, with a path, or without one."""
        standstill = self._by_robot.get(robot)
        return 0.0 if standstill is None else (self._now_ns - standstill.since_ns) / SECOND

    def takes_place(self, route: RobotRoute) -> bool:
        """Return whether other robots should not count on getting the floor of a robot."""
        standstill = self._by_robot.get(route.robot)
        stood_s = self.stood_s(route.robot)
        if standstill is None or standstill.stance is _Stance.NO_PATH or stood_s < TAKEN_S:
            return False
        if standstill.stance is _Stance.MAY_DRIVE:
            return stood_s >= TAKEN_S + next_step_s(route)
        work_s = standstill.work_s
        has_long_work = work_s > LONG_WORK_S and stood_s < work_s - LEAD_S
        return has_long_work or stood_s >= work_s + TAKEN_S

    def _updated(self, view: RouteView, route: RobotRoute) -> _Standstill:
        now_ns = self._now_ns
        stance = _stance_of(view, route)
        at = route.points[route.reached]
        work_s = route.work_ms / MS_PER_S
        last = self._by_robot.get(route.robot)
        if last is None or math.dist(at, last.at) >= MOVED_MM:
            return _Standstill(stance, at, since_ns=now_ns, seen_ns=now_ns, work_s=work_s)
        if stance is last.stance:
            last.seen_ns = now_ns
            last.work_s = work_s
            return last
        if stance is _Stance.NO_PATH and now_ns - last.seen_ns < BETWEEN_ROUTES_NS:
            return last
        return _Standstill(stance, at, since_ns=last.seen_ns, seen_ns=now_ns, work_s=work_s)


def next_step_s(route: RobotRoute) -> float:
    """Return how long a robot may drive until the table shows that; 0 if it has no path."""
    if route.reached == route.held:
        return 0.0
    length_mm = math.dist(route.points[route.reached], route.points[route.reached + 1])
    return SLOW_FACTOR * length_mm / (route.speed or DOCK_SPEED_MM_PER_S)


def _stance_of(view: RouteView, route: RobotRoute) -> _Stance:
    if route.is_at_goal:
        return _Stance.AT_GOAL
    may_drive = route.reached < route.held or route.robot in view.manual
    return _Stance.MAY_DRIVE if may_drive else _Stance.NO_PATH
