"""
Splits the time of a fleet by its causes, so that a report shows what limits a site.

A robot that drives at 60 % of its top speed spends 60 % of that time on its path. The rest goes to
the cause of its slowness. docs/simulation.md explains the causes.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from enum import Enum
import math

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.log.state.replicated import ReplicatedState
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.shift.protocol import figures
from swarm_consensus.simulation.fleet.robot import FleetRobot
from swarm_consensus.simulation.nav2.mppi import HORIZON_S

# A smaller share would be printed as 0.0 %.
SHARE_MIN = 0.0005
# A robot starts within this distance of where it got its goal.
STARTING_M = 0.7
# A robot that waits within this distance of its goal waits at the location.
AT_LOCATION_M = 2.5
# Without right of way, a robot with a smaller gap to another one is slowed by it.
BLOCKED_GAP_M = 0.6


class TimeUse(Enum):
    """What a robot's time goes to. The values are the labels in reports."""

    LOADED = 'shortest path, loaded'
    EMPTY = 'shortest path, empty'
    WORK = 'work'
    LONGER_PATH = 'longer path'
    CORNERS = 'corners, slow lanes, obstacles'
    STARTING = 'starting and arriving'
    END_OF_FLOOR = 'end of the held floor'
    COMMITS = 'planning and commits'
    ROBOTS_ON_WAY = 'other robots on the way'
    ROBOTS_AT_LOCATION = 'other robots at the location'
    NO_ROUTE = 'closed floor'
    TASK_OPEN = 'no task, while one is open'
    STANDING = 'no task, standing'
    PARKING = 'no task, parking'
    CHARGING = 'charging, and the way there'
    CHARGER_QUEUE = 'waiting for a charger'
    UNAVAILABLE = 'down, stopped or cut off'


_BY_ACTIVITY = {
    figures.CHARGING: TimeUse.CHARGING,
    figures.QUEUEING: TimeUse.CHARGER_QUEUE,
    figures.UNAVAILABLE: TimeUse.UNAVAILABLE,
}


@dataclass(slots=True)
class _Drive:
    """A drive to a goal; `path_s` is the time that its distance so far takes at top speed."""

    start: Point
    goal: Point
    use: TimeUse
    path_s: float = 0.0


class FleetTimes:
    """
    The time of all robots.

    :ivar seconds: by cause. A drive counts as on its shortest path until it has ended.
    """

    def __init__(self) -> None:
        self.seconds: dict[TimeUse, float] = defaultdict(float)
        self._drives: dict[str, _Drive] = {}

    @property
    def for_robots_s(self) -> float:
        """The time that robots with a task have lost to other robots."""
        return self.seconds[TimeUse.ROBOTS_ON_WAY] + self.seconds[TimeUse.ROBOTS_AT_LOCATION]

    def shares(self) -> dict[TimeUse, float]:
        """Return the share of each cause that is not negligible."""
        total_s = sum(self.seconds.values())
        return {
            use: self.seconds[use] / total_s
            for use in TimeUse
            if self.seconds[use] > SHARE_MIN * total_s
        }

    def count(self, robot: FleetRobot, state: ReplicatedState | None, step_s: float) -> None:
        """Count one step of a robot; `state` is its replica, or None if it is down."""
        is_errand = robot.worker.busy and not robot.has_task
        goal = None if state is None or is_errand else robot.goal
        if robot.name in self._drives and self._drives[robot.name].goal != goal:
            self._end_drive(robot)
        if state is None:
            self.seconds[TimeUse.UNAVAILABLE] += step_s
            return
        if goal is None:
            self.seconds[_without_goal(robot, state)] += step_s
            return
        use = TimeUse.LOADED if robot.name in with_tasks(state).tasks.loads else TimeUse.EMPTY
        drive = self._drives.setdefault(robot.name, _Drive(robot.body.position, goal, use))
        path_s = step_s * min(1.0, abs(robot.body.speed_mps) / robot.top_speed_mps)
        drive.path_s += path_s
        self.seconds[drive.use] += path_s
        if path_s < step_s:
            self.seconds[_slowed_by(robot, state, drive)] += step_s - path_s

    def _end_drive(self, robot: FleetRobot) -> None:
        """Move the time that has not brought the robot nearer to its goal to LONGER_PATH."""
        drive = self._drives.pop(robot.name)
        distance_m = robot.body.roadmap.distance
        gained_m = distance_m(drive.start, drive.goal) - distance_m(robot.body.position, drive.goal)
        if math.isfinite(gained_m):
            longer_s = max(0.0, drive.path_s - max(0.0, gained_m) / robot.top_speed_mps)
            self.seconds[drive.use] -= longer_s
            self.seconds[TimeUse.LONGER_PATH] += longer_s


def _without_goal(robot: FleetRobot, state: ReplicatedState) -> TimeUse:
    if robot.has_task:
        return TimeUse.WORK
    if use := _BY_ACTIVITY.get(robot.worker.activity()):
        return use
    if robot.worker.busy:
        return TimeUse.CHARGING
    if robot.routes and robot.routes.held.phase is RoutePhase.CUT_OFF:
        return TimeUse.UNAVAILABLE
    book = with_tasks(state).tasks
    if book.is_busy(robot.name):
        return TimeUse.COMMITS
    if any(x.status is TaskStatus.OPEN and not book.carried(x.name) for x in book.live.values()):
        return TimeUse.TASK_OPEN
    return TimeUse.PARKING if any(robot.body.velocity) else TimeUse.STANDING


def _slowed_by(robot: FleetRobot, state: ReplicatedState, drive: _Drive) -> TimeUse:
    body = robot.body
    here = body.position
    left_m = math.dist(here, drive.goal)
    by_robots = TimeUse.ROBOTS_AT_LOCATION if left_m < AT_LOCATION_M else TimeUse.ROBOTS_ON_WAY
    # No controller slows down earlier before the end of its path.
    slowing_m = HORIZON_S * robot.top_speed_mps
    if robot.routes is None:
        if body.floor.beside(body, BLOCKED_GAP_M):
            return by_robots
    else:
        held = robot.routes.held
        view = state.of(RouteTable).view
        if held.waits_for:
            return by_robots
        if held.stopped or held.phase in (None, RoutePhase.CUT_OFF, RoutePhase.NO_POSE):
            return TimeUse.UNAVAILABLE
        if not held.points and held.phase is not RoutePhase.ARRIVED:
            return TimeUse.NO_ROUTE if held.reason else TimeUse.COMMITS
        ends_early = held.points and not robot.routes.ends_at_goal(held.points)
        if ends_early and math.dist(here, held.points[-1]) < slowing_m:
            waits = robot.name in view.routes and view.waiting_for(robot.name)
            return by_robots if waits else TimeUse.END_OF_FLOOR
    if left_m < slowing_m or math.dist(here, drive.start) < STARTING_M:
        return TimeUse.STARTING
    return TimeUse.CORNERS
