"""Drives a robot to its goals through the routes in the log."""

from __future__ import annotations

from collections.abc import Callable
import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.geometry.types import Point, Point3
from swarm_consensus.features.driving.protocol.calls import CallEnd, EndCallback
from swarm_consensus.features.driving.protocol.motion import RobotLocation
from swarm_consensus.features.driving.protocol.refusal import TaskRefusal
from swarm_consensus.features.routes.driving.controller import ControllerPort, PathController
from swarm_consensus.features.routes.messages import HeldPath, RouteGoal, RoutePose
from swarm_consensus.features.routes.protocol.agent import RoutePhase

# The robot stands this long after a drive or a task, since the next step of a transport follows.
LINGER_NS = 2 * SECOND
# A robot that gets nowhere for this long reports the passage as blocked. If its controller saw
# no obstacle for STALLS_MAX reports in a row, the robot is at fault.
BLOCKED_NS, STALLS_MAX = 8 * SECOND, 3
# The pose is sent when it has changed by this much, and at least at this interval.
POSE_M, POSE_NS = 0.01, SECOND
# Error codes of Nav2.
OBSTACLE, NO_PROGRESS, NO_PATH = 104, 105, 208
MISSING = "no server for the action 'follow_path': is Nav2 running, in this namespace?"
TAKEN_OVER = "another client has sent a goal to Nav2's controller"


class RouteDriver:
    """
    Implements `RobotDriver`. It also drives without a goal, to park and to make way.

    :param put: passes a request to the robot's runtime.
    :param number: of the first goal; it must differ from those of an earlier driver.
    :param pose_ns: the longest interval between two poses.
    :ivar held: the runtime's newest output; set by the caller.
    :ivar stopped: whether a stop or the gate holds the robot; set by the caller.
    :ivar waiting: whether the robot may not drive, or waits for an obstacle to leave.
    :ivar error_code: Nav2's code for the end of the last drive.
    :ivar recoveries: how often the way of this drive was blocked.
    """

    def __init__(
        self,
        put: Callable[[RoutePose | RouteGoal], None],
        port: ControllerPort,
        speed: float,
        number: int = 1,
        pose_ns: int = 0,
    ) -> None:
        self.controller, self.held = PathController(port), HeldPath()
        self.recovered_ns = self.waited_ns = self.error_code = self.recoveries = 0
        self.taken_over = self.stopped = self.waiting = False
        self.available = True
        self._put, self._pose_ns = put, pose_ns
        self._goal = RouteGoal(number, None, 0.0, speed)
        self._told: EndCallback | None = None
        self._yaw = self._work_s = 0.0
        self._busy = self._cancelled = False
        self._busy_ns = -LINGER_NS
        self._sent_ns = self._asked_ns = self._stalls = 0
        self._sent = self._stalled = (math.inf, math.inf)

    @property
    def has_goal(self) -> bool:
        """Whether a drive is active."""
        return self._told is not None

    def refusal(self, now_ns: int, busy: bool) -> TaskRefusal | None:
        held, error = self.held, self.controller.error
        if not self.controller.available:
            return TaskRefusal('nav2_missing', MISSING)
        if error and error[0] is CallEnd.REJECTED:
            return TaskRefusal('nav2_inactive', 'Nav2 is inactive: it rejects goals')
        text = {
            None: held.reason or 'it is starting',
            RoutePhase.CONFLICT: f'it holds the same floor as {", ".join(held.waits_for)}',
            RoutePhase.MANUAL: 'it is driven by hand',
        }.get(held.phase)
        return TaskRefusal('no_right_of_way', f'it has no right of way: {text}') if text else None

    def occupy(self, busy: bool, work_s: float) -> None:
        self._busy, self._work_s = busy, work_s

    def drive(self, now_ns: int, place: Point3, yaw: float, told: EndCallback) -> None:
        self._told, self._yaw, self._cancelled = told, yaw, False
        self.error_code = self.recoveries = self._stalls = 0
        self._send(place[:2])

    def cancel(self) -> None:
        self._cancelled = True

    def step(
        self, now_ns: int, at: RobotLocation | str, uncertainty_m: float = 0.0, age_s: float = 0.0
    ) -> None:
        """Advance; `at` is the pose, or why it is unknown. Call this at least at 10 Hz."""
        held, controller = self.held, self.controller
        self.available, self.taken_over = controller.available, controller.taken_over
        if self._cancelled:
            self._cancelled = False
            self._end(CallEnd.CANCELLED)
        elif self.taken_over:
            self._end(CallEnd.ABORTED, TAKEN_OVER)
        elif held.goal == self._goal.number and held.phase is RoutePhase.UNREACHABLE:
            self._end(CallEnd.ABORTED, held.reason, NO_PATH)
        if self._busy or self._told:
            self._busy_ns = now_ns
        elif self._goal.point is not None and now_ns - self._busy_ns >= LINGER_NS:
            self._send(None)
        if held.goal != self._goal.number and now_ns - self._asked_ns >= POSE_NS:
            # The request was lost, or the runtime has restarted.
            self._asked_ns = now_ns
            self._put(self._goal)
        if isinstance(at, str):
            controller.stop(now_ns)
            self.waiting = False
            return
        here = at.x_m, at.y_m
        blocked = self._drive(now_ns, here, at.yaw)
        if self.waiting:
            self.waited_ns = now_ns
        if (
            blocked
            or now_ns - self._sent_ns >= self._pose_ns
            or math.dist(here, self._sent) > POSE_M
        ):
            self._sent, self._sent_ns = here, now_ns
            self._put(RoutePose(here, blocked, at.yaw, uncertainty_m, age_s))

    def _drive(self, now_ns: int, here: Point, yaw: float) -> bool:
        """Steer, and return whether the path is blocked."""
        held, controller, goal = self.held, self.controller, self._goal.point
        ours = self._told is not None and held.goal == self._goal.number
        arrived, line = ours and held.phase is RoutePhase.ARRIVED, held.points
        # The runtime counts a point as reached a little early.
        if arrived or (len(held.floor) == 1 and controller.approaches(held.floor[0])):
            line = line or held.floor[-1:]
        self.waiting = self.stopped or held.stopped or not (line and (held.points or arrived))
        working = self._told is None and now_ns - self._busy_ns < LINGER_NS
        unable = self.stopped or held.stopped or self.taken_over or not self.available
        if not line or working or unable:
            controller.stop(now_ns)
            return False
        final = arrived or (ours and goal is not None and math.dist(line[-1], goal) < POSE_M)
        if controller.steer(now_ns, (*here, yaw), line, self._yaw if final else None):
            controller.stop(now_ns)
            if final:
                self._end(CallEnd.SUCCEEDED)
        end, code, text = controller.error or (None, 0, '')
        self.waiting |= code == OBSTACLE
        if end is CallEnd.REJECTED or now_ns - controller.moved_ns <= BLOCKED_NS:
            return False
        controller.stop(now_ns)
        # Only a blocked step can be closed; a turn at the goal that fails ends the drive.
        if code != OBSTACLE or not held.points:
            self._stalls = 1 + self._stalls * (math.dist(here, self._stalled) < 10 * POSE_M)
            self._stalled = here
        else:
            self._stalls = 0
        if code not in (0, OBSTACLE, NO_PROGRESS):
            self._end(CallEnd.ROBOT_FAULT, f'follow_path fails: {text} (error_code {code})', code)
        elif self._stalls >= STALLS_MAX:
            self._end(CallEnd.ROBOT_FAULT, 'the robot does not move', code or NO_PROGRESS)
        elif held.points and end is not CallEnd.LOST:
            self.recoveries, self.recovered_ns = self.recoveries + 1, now_ns
            return True
        return False

    def _end(self, end: CallEnd, reason: str = '', code: int = 0) -> None:
        told, self._told = self._told, None
        if told is not None:
            self.error_code = code
            if end is not CallEnd.SUCCEEDED:
                self._send(None)
            told(end, reason)

    def _send(self, point: Point | None) -> None:
        self._goal = RouteGoal(self._goal.number + 1, point, self._work_s, self._goal.speed)
        self._put(self._goal)
