"""Drives a robot with Nav2's `navigate_to_pose`: tracks its state and goals, and judges results."""

from __future__ import annotations

from typing import NamedTuple, Protocol

from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd, EndCallback, error_text
from swarm_consensus.features.fleet.driving.protocol.nav2_codes import Nav2Code
from swarm_consensus.features.fleet.driving.protocol.refusal import BLIND, TaskRefusal

# The codes that show a fault of this robot, with Nav2's names for the report to the user.
# NavigateToPose returns the lowest code of the actions in its behaviour tree.
# Any other code proves nothing: it uses an attempt, and the swarm lets another robot try.
ROBOT_FAULTS: dict[int, str] = {
    Nav2Code.FOLLOW_INVALID_CONTROLLER: 'FollowPath.INVALID_CONTROLLER',
    Nav2Code.FOLLOW_TF_ERROR: 'FollowPath.TF_ERROR',
    Nav2Code.FOLLOW_CONTROLLER_TIMED_OUT: 'FollowPath.CONTROLLER_TIMED_OUT',
    Nav2Code.PLAN_INVALID_PLANNER: 'ComputePathToPose.INVALID_PLANNER',
    Nav2Code.PLAN_TF_ERROR: 'ComputePathToPose.TF_ERROR',
    Nav2Code.PLAN_START_OUTSIDE_MAP: 'ComputePathToPose.START_OUTSIDE_MAP',
    Nav2Code.PLAN_START_OCCUPIED: 'ComputePathToPose.START_OCCUPIED',
    Nav2Code.PLAN_THROUGH_INVALID_PLANNER: 'ComputePathThroughPoses.INVALID_PLANNER',
    Nav2Code.PLAN_THROUGH_TF_ERROR: 'ComputePathThroughPoses.TF_ERROR',
    Nav2Code.PLAN_THROUGH_START_OUTSIDE_MAP: 'ComputePathThroughPoses.START_OUTSIDE_MAP',
    Nav2Code.PLAN_THROUGH_START_OCCUPIED: 'ComputePathThroughPoses.START_OCCUPIED',
    Nav2Code.ROUTE_TF_ERROR: 'ComputeRoute.TF_ERROR',
    Nav2Code.ROUTE_NO_VALID_GRAPH: 'ComputeRoute.NO_VALID_GRAPH',
    Nav2Code.ROUTE_INVALID_EDGE_SCORER_USE: 'ComputeRoute.INVALID_EDGE_SCORER_USE',
    Nav2Code.SMOOTH_INVALID_SMOOTHER: 'SmoothPath.INVALID_SMOOTHER',
    Nav2Code.SPIN_TF_ERROR: 'Spin.TF_ERROR',
    Nav2Code.BACK_UP_TF_ERROR: 'BackUp.TF_ERROR',
    Nav2Code.BACK_UP_INVALID_INPUT: 'BackUp.INVALID_INPUT',
    Nav2Code.DRIVE_ON_HEADING_TF_ERROR: 'DriveOnHeading.TF_ERROR',
    Nav2Code.DRIVE_ON_HEADING_INVALID_INPUT: 'DriveOnHeading.INVALID_INPUT',
    Nav2Code.NAVIGATE_FAILED_TO_LOAD_BEHAVIOR_TREE: 'NavigateToPose.FAILED_TO_LOAD_BEHAVIOR_TREE',
    Nav2Code.NAVIGATE_TF_ERROR: 'NavigateToPose.TF_ERROR',
    Nav2Code.GOAL_REJECTED: 'GOAL_REJECTED',
    Nav2Code.SEND_GOAL_FAILURE: 'SEND_GOAL_FAILURE',
    Nav2Code.FOLLOW_TIMEOUT: 'FollowPath.TIMEOUT',
}
# A dead planner or a stale costmap has the same code as a search that took too long (PLAN_TIMEOUT).
# Only this text distinguishes them.
SERVER_TIMEOUT = 'timed out waiting'
# Jazzy and Kilted accept a goal that they cannot start, and abort it within this time.
REFUSAL_NS = 2 * SECOND
REFUSED = 'it aborted at once; is another navigator active, or a transform or its tree missing?'
INTERRUPTED = 'it aborted without an error code, as Nav2 does when it is stopped or paused'
# The actions of Nav2 and of route_driver.
NAV2_ACTION = 'navigate_to_pose'
ROUTE_ACTION = 'navigate_on_route'
# The `behavior_tree` of nav_worker's goals for route_driver, after which the robot may park.
WORKER_GOAL = 'nav_worker'
# The same for a goal whose orientation does not matter.
WORKER_GOAL_ANY_YAW = 'nav_worker/any_yaw'
# The code with which route_driver reports a robot that waits for its right of way.
WAITING = 'waiting'
# These codes of route_driver concern the goal; its other errors concern only its robot.
UNREACHABLE_CODES = (Nav2Code.PLAN_GOAL_OUTSIDE_MAP, Nav2Code.PLAN_NO_VALID_PATH)
# Retry interval for cancelling the goals of an earlier worker.
CLEAR_RETRY_NS = 3 * SECOND
# Time allowed for the navigator to end a goal after receiving the next one.
REPLACE_NS = 3 * SECOND
# A navigator without a lifecycle state counts as inactive for this long after it rejected a goal.
REJECTED_NS = 6 * SECOND // 5


class DriveStatus(NamedTuple):
    """The reason why route_driver does not drive. Both fields are empty if it may drive."""

    code: str = ''
    text: str = ''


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
    :ivar any_yaw: whether the orientation of the newest goal does not matter.
    :ivar keep_s: the expected work while the robot must not park, else None.
    :ivar taken_over: whether the navigator has a goal of another client; set by the caller.
    :ivar available: whether the navigator answers and is not known to be inactive.
    :ivar input_refusal: why the inputs of Nav2 do not allow a drive; set by the caller.
    """

    def __init__(self, port: NavigatorPort) -> None:
        self.recovered_ns = 0
        self.waited_ns = 0
        self.taken_over = False
        self.available = False
        self.input_refusal: TaskRefusal | None = None
        self.any_yaw = False
        self.keep_s: float | None = None
        self._port = port

        # The arguments of the last `observe`.
        self._present = False
        self._active: bool | None = None
        # A navigator without a lifecycle state counts as inactive until this time.
        self._rejected_until_ns = 0
        # Whether the navigator has answered `cancel_all`; if not, when that is sent again.
        self._cleared = False
        self._clear_due_ns = 0

        # The callbacks of the goals that may still be active, by number.
        self._goals: dict[int, EndCallback] = {}
        # The number of the newest goal, and when it was sent. Only its end is reported.
        self._newest_goal = 0
        self._sent_ns = 0
        # The recoveries of the newest goal; None until its first feedback.
        self._recoveries: int | None = None
        # Whether an abort without a code was blamed on an outage that has not been seen.
        self._unexplained = False

    def observe(self, now_ns: int, present: bool, active: bool | None) -> None:
        """
        Record the state of the navigator; call this periodically and on each change.

        :param present: whether its action exists and it answers.
        :param active: whether its lifecycle state is active; None if it reports none.
        """
        self._present = present
        self._active = active
        self.available = present and active is not False
        if not self.available:
            self._unexplained = False
        if not present:
            for goal in tuple(self._goals):
                self._port.cancel(goal)
                self.ended(now_ns, goal, CallEnd.LOST)
        elif not self._cleared and now_ns >= self._clear_due_ns:
            self._clear_due_ns = now_ns + CLEAR_RETRY_NS
            self._port.cancel_all()

    def cleared(self) -> None:
        """Record the response to `cancel_all`."""
        self._cleared = True

    def feedback(self, now_ns: int, goal: int, recoveries: int) -> None:
        """Record the feedback of a goal; a sample each second is enough."""
        if goal == self._newest_goal:
            if recoveries > (self._recoveries or 0):
                self.recovered_ns = now_ns
            self._recoveries = recoveries

    def ended(self, now_ns: int, goal: int, end: CallEnd, code: int = 0, text: str = '') -> None:
        """Record the end of a goal, with the `error_code` and `error_msg` of its result."""
        on_end = self._goals.pop(goal, None)
        if on_end is None or goal != self._newest_goal:
            return
        reason = error_text(code, text)
        if end is CallEnd.ABORTED:
            end, reason = self._judge_abort(now_ns, code, reason)
        else:
            self._unexplained = False
        if end is CallEnd.REJECTED and self._active is None:
            self._rejected_until_ns = now_ns + REJECTED_NS
        # A cancelled goal may carry an earlier error that the robot has survived.
        on_end(end, '' if end is CallEnd.CANCELLED else reason)

    def _judge_abort(self, now_ns: int, code: int, reason: str) -> tuple[CallEnd, str]:
        if self.taken_over:
            return CallEnd.CANCELLED, ''
        if code in ROBOT_FAULTS:
            return CallEnd.ROBOT_FAULT, f'{ROBOT_FAULTS[code]} {reason}'
        if SERVER_TIMEOUT in reason:
            return CallEnd.ROBOT_FAULT, reason
        if not reason and self._recoveries is None and now_ns - self._sent_ns <= REFUSAL_NS:
            return CallEnd.ROBOT_FAULT, REFUSED
        # Only the first such abort counts as an outage: some navigators never give a code, and a
        # task that no robot can do has to end.
        if not reason and not self._unexplained:
            self._unexplained = True
            return CallEnd.ROBOT_FAULT, INTERRUPTED
        return CallEnd.ABORTED, reason

    def idle(self, discovery_over: bool) -> bool:
        """
        Return whether no goal of an earlier worker can still be active.

        :param discovery_over: whether there was enough time to discover the navigator.
        """
        return self._cleared or (discovery_over and not self._present)

    def refusal(self, now_ns: int, busy: bool) -> TaskRefusal | None:
        if not self._present:
            text = f"no server for the action '{NAV2_ACTION}': is Nav2 running, in this namespace?"
            return TaskRefusal('nav2_missing', text)
        if self.input_refusal is not None and self.input_refusal.code == BLIND:
            # Without a scan, Nav2 never becomes active, so this is the cause.
            return self.input_refusal
        if self._active is False:
            text = 'Nav2 is inactive: it is starting or paused, or waits for an initial pose'
            return TaskRefusal('nav2_inactive', text)
        if self._active is None and now_ns < self._rejected_until_ns:
            return TaskRefusal('nav2_inactive', 'Nav2 is inactive: it rejects goals')
        if not self._cleared:
            return TaskRefusal('nav2_unresponsive', 'the navigator does not answer')
        if self._has_stale_goal(now_ns, busy):
            text = 'the navigator does not end a goal that was cancelled; restart it'
            return TaskRefusal('nav2_unresponsive', text)
        return self.input_refusal

    def _has_stale_goal(self, now_ns: int, busy: bool) -> bool:
        """Return whether a goal is active that was cancelled or replaced."""
        if not busy:
            return bool(self._goals)
        return len(self._goals) > 1 and now_ns - self._sent_ns >= REPLACE_NS

    def occupy(self, busy: bool, work_s: float) -> None:
        self.keep_s = work_s if busy else None

    def drive(
        self, now_ns: int, place: Point3, yaw: float, on_end: EndCallback, *, any_yaw: bool = False
    ) -> None:
        self.any_yaw = any_yaw
        self._newest_goal += 1
        self._goals[self._newest_goal] = on_end
        self._sent_ns = now_ns
        self._recoveries = None
        self._port.send(self._newest_goal, place, yaw)

    def cancel(self) -> None:
        for goal in tuple(self._goals):
            self._port.cancel(goal)


class RouteActionDriver(Nav2Driver):
    """
    Drives with the action of route_driver, which also reports why the robot cannot drive.

    :ivar status: the newest report of route_driver; set by the caller.
    """

    status = DriveStatus('starting', 'it is starting')

    def tick(self, now_ns: int) -> None:
        """Count a reported wait or outage as waiting; call this before each step of the worker."""
        if self.status.code and self.available:
            self.waited_ns = now_ns

    def _judge_abort(self, now_ns: int, code: int, reason: str) -> tuple[CallEnd, str]:
        if self.taken_over or code in UNREACHABLE_CODES:
            return super()._judge_abort(now_ns, code, reason)
        return CallEnd.ROBOT_FAULT, reason or INTERRUPTED

    def refusal(self, now_ns: int, busy: bool) -> TaskRefusal | None:
        if not self.available:
            text = f"the navigator route_driver is not running, or does not offer '{ROUTE_ACTION}'"
            return TaskRefusal('nav2_missing', text)
        if self.status.code not in ('', WAITING):
            return TaskRefusal(self.status.code, self.status.text)
        return super().refusal(now_ns, busy)
