"""Drives a robot through the routes in the log, when the site has right of way."""

from __future__ import annotations

from collections.abc import Callable
import math

from swarm_consensus.features.routes.messages import HeldPath, RouteGoal, RoutePose
from swarm_consensus.features.routes.protocol.agent import RoutePhase
from swarm_consensus.features.tasks.protocol.execution.duty import TaskRefusal
from swarm_consensus.features.tasks.protocol.execution.execution import SECOND, CallEnd
from swarm_consensus.features.tasks.protocol.execution.motion import MOVED_M, RobotLocation
from swarm_consensus.features.tasks.protocol.execution.nav2_driver import Place, Told

# The robot stays at its goal this long after a task, since the next step of a transport follows.
LINGER_NS = 2 * SECOND
# A robot that gets nowhere on its held path for this long reports the passage as blocked.
BLOCKED_NS = 8 * SECOND
# The pose is sent when it has changed by this much, and at least at this interval.
POSE_M, POSE_NS = 0.01, SECOND
HEADING_RAD = 0.1


class RouteDriver:
    """
    Implements `RobotDriver`. The caller follows `path`, also without a task, and then turns.

    :param put: passes a request to the robot's runtime.
    :ivar held: the runtime's newest output; set by the caller.
    :ivar path: the points that the robot may drive along; () to stand still.
    :ivar heading: the direction to turn to on the spot, or None.
    """

    def __init__(self, put: Callable[[RoutePose | RouteGoal], None], speed: float) -> None:
        self.recovered_ns = self.waited_ns = 0
        self.taken_over, self.available = False, True
        self.held = HeldPath()
        self.path: tuple[tuple[float, float], ...] = ()
        self.heading: float | None = None
        self._put = put
        self._goal = RouteGoal(1, None, 0.0, speed)
        self._told: Told | None = None
        self._yaw = self._work_s = 0.0
        self._busy = self._cancelled = False
        self._busy_ns = self._sent_ns = self._moved_ns = 0
        self._sent = self._moved = (math.inf, math.inf)

    @property
    def has_goal(self) -> bool:
        """Whether a drive is active."""
        return self._told is not None

    def refusal(self, now_ns: int, busy: bool) -> TaskRefusal | None:
        held = self.held
        if held.phase in (None, RoutePhase.CONFLICT):
            conflict = f'it holds the same floor as {", ".join(held.waits_for)}'
            text = conflict if held.phase else held.reason or 'it is starting'
            return TaskRefusal('no_right_of_way', f'it has no right of way: {text}')
        return None

    def occupy(self, busy: bool, work_s: float) -> None:
        self._busy, self._work_s = busy, work_s

    def drive(self, now_ns: int, place: Place, yaw: float, told: Told) -> None:
        self._told, self._yaw, self._cancelled, self._busy_ns = told, yaw, False, now_ns
        self._send(place[:2])

    def cancel(self) -> None:
        self._cancelled, self.path, self.heading = True, (), None

    def step(self, now_ns: int, at: RobotLocation) -> None:
        """Report the pose, and update `path` and `heading`."""
        here = at.x_m, at.y_m
        if self._busy:
            self._busy_ns = now_ns
        if not self.path or math.dist(here, self._moved) > MOVED_M:
            self._moved, self._moved_ns = here, now_ns
        if now_ns - self._sent_ns >= POSE_NS or math.dist(here, self._sent) > POSE_M:
            if blocked := now_ns - self._moved_ns > BLOCKED_NS:
                self._moved_ns = now_ns
            self._sent, self._sent_ns = here, now_ns
            self._put(RoutePose(here, blocked))
            if self.held.goal != self._goal.number:
                # The runtime has restarted.
                self._put(self._goal)
        if self._told is not None:
            self._judge(now_ns, at.yaw, self._told)
        elif self._goal.point is not None and now_ns - self._busy_ns > LINGER_NS:
            self._send(None)
        # Without a drive, a busy robot works or is stopped, so it does not park.
        self.path = () if self._busy and self._told is None else self.held.points

    def _judge(self, now_ns: int, yaw: float, told: Told) -> None:
        phase = self.held.phase if self.held.goal == self._goal.number else None
        self.heading = self._yaw if phase is RoutePhase.ARRIVED else None
        if self._cancelled:
            self._end(told, CallEnd.CANCELLED)
        elif phase is RoutePhase.UNREACHABLE:
            self._end(told, CallEnd.ABORTED, self.held.reason)
        elif self.heading is not None:
            if abs(math.remainder(self._yaw - yaw, math.tau)) < HEADING_RAD:
                self._end(told, CallEnd.SUCCEEDED)
        elif not self.held.points:
            self.waited_ns = now_ns

    def _end(self, told: Told, end: CallEnd, reason: str = '') -> None:
        self._told = self.heading = None
        if end is not CallEnd.SUCCEEDED:
            self._send(None)
        told(end, reason)

    def _send(self, point: tuple[float, float] | None) -> None:
        self._goal = RouteGoal(self._goal.number + 1, point, self._work_s, self._goal.speed)
        self._put(self._goal)
