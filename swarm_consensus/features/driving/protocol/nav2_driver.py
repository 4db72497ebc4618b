"""Drives a robot with Nav2's `navigate_to_pose`: tracks its state and goals, and judges results."""

from __future__ import annotations

from typing import Protocol

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.geometry.types import Point3
from swarm_consensus.features.driving.protocol.calls import CallEnd, EndCallback, error_text
from swarm_consensus.features.driving.protocol.refusal import TaskRefusal

# NavigateToPose returns the lowest code of the actions in its behaviour tree. The numbers are those
# of nav2_msgs/action in 1.3.12 (Jazzy), 1.4.2 (Kilted) and 1.5.1 (Lyrical); each only adds codes.
# Any other code proves nothing: it uses an attempt, and the swarm lets another robot try.
ROBOT_FAULTS = {
    101: 'FollowPath.INVALID_CONTROLLER',
    102: 'FollowPath.TF_ERROR',
    107: 'FollowPath.CONTROLLER_TIMED_OUT',
    201: 'ComputePathToPose.INVALID_PLANNER',
    202: 'ComputePathToPose.TF_ERROR',
    203: 'ComputePathToPose.START_OUTSIDE_MAP',
    205: 'ComputePathToPose.START_OCCUPIED',
    301: 'ComputePathThroughPoses.INVALID_PLANNER',
    302: 'ComputePathThroughPoses.TF_ERROR',
    303: 'ComputePathThroughPoses.START_OUTSIDE_MAP',
    305: 'ComputePathThroughPoses.START_OCCUPIED',
    401: 'ComputeRoute.TF_ERROR',
    402: 'ComputeRoute.NO_VALID_GRAPH',
    407: 'ComputeRoute.INVALID_EDGE_SCORER_USE',
    501: 'SmoothPath.INVALID_SMOOTHER',
    702: 'Spin.TF_ERROR',
    712: 'BackUp.TF_ERROR',
    713: 'BackUp.INVALID_INPUT',
    722: 'DriveOnHeading.TF_ERROR',
    724: 'DriveOnHeading.INVALID_INPUT',
    # Since Kilted.
    9001: 'NavigateToPose.FAILED_TO_LOAD_BEHAVIOR_TREE',
    9002: 'NavigateToPose.TF_ERROR',
    # Since Lyrical: a server used by the behaviour tree is inactive or does not respond.
    1: 'GOAL_REJECTED',
    2: 'SEND_GOAL_FAILURE',
    108: 'FollowPath.TIMEOUT',
}
# Only this text tells a dead planner or a stale costmap from a search that took too long (207).
SERVER_TIMEOUT = 'timed out waiting'
# Jazzy and Kilted accept a goal that they cannot start, and abort it within this time.
REFUSAL_NS = 2 * SECOND
REFUSED = 'it aborted at once; is another navigator active, or a transform or its tree missing?'
INTERRUPTED = 'it aborted without an error code, as Nav2 does when it is stopped or paused'
NAME, ROUTE_ACTION = 'navigate_to_pose', 'navigate_on_route'
# The `behavior_tree` of nav_worker's goals for route_driver, after which the robot may park.
WORKER_GOAL = 'nav_worker'
# The code with which route_driver reports a robot that waits for its right of way.
WAITING = 'waiting'
# GOAL_OUTSIDE_MAP and NO_VALID_PATH; route_driver's other errors concern only its robot.
UNREACHABLE_CODES = (204, 208)
# Retry interval for cancelling the goals of an earlier worker.
CLEAR_RETRY_NS = 3 * SECOND
# Time allowed for the navigator to end a goal after receiving the next one.
REPLACE_NS = 3 * SECOND
# A navigator without a lifecycle state counts as inactive for this long after it rejected a goal.
REJECTED_NS = 6 * SECOND // 5


class NavigatorPort(Protocol):
    """The requests to a navigator. The answers go to `Nav2Driver`."""

    def send(self, goal: int, place: Point3, yaw: float) -> None:
        """Send a goal, which replaces the previous one."""

    def cancel(self, goal: int) -> None:
        """Cancel a goal; it may have ended."""

    def cancel_all(self) -> None:
        """Cancel the goals of all clients, and call `Nav2Driver.cleared` with the response."""


class Nav2Driver:
    """
    Implements `RobotDriver` with one goal for each place.

    The navigator may still have a goal from a killed worker, so all goals are cancelled first.

    :ivar recovered_ns: start time of the last recovery.
    :ivar waited_ns: when the robot last waited for its right of way.
    :ivar keep_s: the expected work while the robot must not park, else None.
    :ivar taken_over: whether the navigator has a goal of another client; set by the caller.
    :ivar available: whether the navigator answers and is not known to be inactive.
    """

    def __init__(self, port: NavigatorPort) -> None:
        self.recovered_ns = self.waited_ns = 0
        self.taken_over = self.available = False
        self.keep_s: float | None = None
        self._port = port
        self._present = self._cleared = False
        self._active: bool | None = None
        self._clear_ns = self._rejected_until_ns = self._sent_ns = 0
        # Goals that may still be active, and the number of the newest.
        self._goals: dict[int, EndCallback] = {}
        self._goal = 0
        self._recoveries: int | None = None
        # Whether an abort without a code was blamed on an outage that has not been seen.
        self._unexplained = False

    def observe(self, now_ns: int, present: bool, active: bool | None) -> None:
        """
        Record the state of the navigator; call this periodically and on each change.

        :param present: whether its action exists and it answers.
        :param active: whether its lifecycle state is active; None if it reports none.
        """
        self._present, self._active = present, active
        self.available = present and active is not False
        self._unexplained &= self.available
        if not present:
            for goal in tuple(self._goals):
                self._port.cancel(goal)
                self.ended(now_ns, goal, CallEnd.LOST)
        elif not self._cleared and now_ns >= self._clear_ns:
            self._clear_ns = now_ns + CLEAR_RETRY_NS
            self._port.cancel_all()

    def cleared(self) -> None:
        """Record the response to `cancel_all`."""
        self._cleared = True

    def feedback(self, now_ns: int, goal: int, recoveries: int) -> None:
        """Record the feedback of a goal; a sample each second is enough."""
        if goal == self._goal:
            if recoveries > (self._recoveries or 0):
                self.recovered_ns = now_ns
            self._recoveries = recoveries

    def ended(self, now_ns: int, goal: int, end: CallEnd, code: int = 0, text: str = '') -> None:
        """Record the end of a goal, with the `error_code` and `error_msg` of its result."""
        told = self._goals.pop(goal, None)
        if told is None or goal != self._goal:
            return
        reason = error_text(code, text)
        if end is CallEnd.ABORTED:
            end, reason = self._judge_abort(now_ns, code, reason)
        else:
            self._unexplained = False
        if end is CallEnd.REJECTED and self._active is None:
            self._rejected_until_ns = now_ns + REJECTED_NS
        # A cancelled goal may carry an earlier error that the robot has survived.
        told(end, '' if end is CallEnd.CANCELLED else reason)

    def _judge_abort(self, now_ns: int, code: int, reason: str) -> tuple[CallEnd, str]:
        if self.taken_over:
            return CallEnd.CANCELLED, ''
        if code in ROBOT_FAULTS:
            return CallEnd.ROBOT_FAULT, f'{ROBOT_FAULTS[code]} {reason}'
        if SERVER_TIMEOUT in reason:
            return CallEnd.ROBOT_FAULT, reason
        if not reason and self._recoveries is None and now_ns - self._sent_ns <= REFUSAL_NS:
            return CallEnd.ROBOT_FAULT, REFUSED
        # Some navigators never give a code, and a task that no robot can do has to end.
        if not reason and not self._unexplained:
            self._unexplained = True
            return CallEnd.ROBOT_FAULT, INTERRUPTED
        return CallEnd.ABORTED, reason

    def idle(self, looked: bool) -> bool:
        """
        Return whether no goal of an earlier worker can still be active.

        :param looked: whether there was enough time to discover the navigator.
        """
        return self._cleared or (looked and not self._present)

    def refusal(self, now_ns: int, busy: bool) -> TaskRefusal | None:
        if not self._present:
            text = f"no server for the action '{NAME}': is Nav2 running, in this namespace?"
            return TaskRefusal('nav2_missing', text)
        if self._active is False:
            text = 'Nav2 is inactive: it is starting or paused, or waits for an initial pose'
            return TaskRefusal('nav2_inactive', text)
        if self._active is None and now_ns < self._rejected_until_ns:
            return TaskRefusal('nav2_inactive', 'Nav2 is inactive: it rejects goals')
        if not self._cleared:
            return TaskRefusal('nav2_unresponsive', 'the navigator does not answer')
        if len(self._goals) > busy and not (busy and now_ns - self._sent_ns < REPLACE_NS):
            text = 'the navigator does not end a goal that was cancelled; restart it'
            return TaskRefusal('nav2_unresponsive', text)
        return None

    def occupy(self, busy: bool, work_s: float) -> None:
        self.keep_s = work_s if busy else None

    def drive(self, now_ns: int, place: Point3, yaw: float, told: EndCallback) -> None:
        self._goal += 1
        self._goals[self._goal] = told
        self._sent_ns, self._recoveries = now_ns, None
        self._port.send(self._goal, place, yaw)

    def cancel(self) -> None:
        for goal in tuple(self._goals):
            self._port.cancel(goal)


class RouteActionDriver(Nav2Driver):
    """
    Drives with the action of route_driver, which also reports why the robot cannot drive.

    :ivar status: the newest report as a code and a text; the code is '' if all is well.
    """

    status = 'starting', 'it is starting'

    def tick(self, now_ns: int) -> None:
        """Count a reported wait or outage as waiting; call this before each step of the worker."""
        if self.status[0] and self.available:
            self.waited_ns = now_ns

    def _judge_abort(self, now_ns: int, code: int, reason: str) -> tuple[CallEnd, str]:
        if self.taken_over or code in UNREACHABLE_CODES:
            return super()._judge_abort(now_ns, code, reason)
        return CallEnd.ROBOT_FAULT, reason or INTERRUPTED

    def refusal(self, now_ns: int, busy: bool) -> TaskRefusal | None:
        if not self.available:
            text = f"the navigator route_driver is not running, or does not offer '{ROUTE_ACTION}'"
            return TaskRefusal('nav2_missing', text)
        if self.status[0] not in ('', WAITING):
            return TaskRefusal(*self.status)
        return super().refusal(now_ns, busy)
