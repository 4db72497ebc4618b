"""The client for a robot's navigator: Nav2, or any other `navigate_to_pose` server."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
import functools
import math
import time
from typing import Any

from action_msgs.msg import GoalInfo, GoalStatus, GoalStatusArray
from builtin_interfaces.msg import Time
from geometry_msgs.msg import Point, Pose, PoseStamped, Quaternion
from nav2_msgs.action import NavigateToPose
from rclpy.action.client import ClientGoalHandle
from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node
from rclpy.qos import qos_profile_action_status_default
from std_msgs.msg import Header

from swarm_consensus.core.ros.action_client import ActionClient
from swarm_consensus.features.tasks.protocol.execution.execution import CallEnd
from swarm_consensus.features.tasks.worker.calls import ActionCall, ServerPresence, Told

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
# An abort within this time may be a refusal to start.
REFUSAL_S = 2.0
REFUSED = 'it aborted at once; is another navigator active, or a transform or its tree missing?'

NAME = 'navigate_to_pose'
# Nav2 runs only one of its navigators at a time.
NAVIGATORS = (NAME, 'navigate_through_poses')
# Retry interval for cancelling the goals of an earlier worker.
AGAIN_S = 3.0
# Time allowed for the navigator to end a goal after receiving the next one.
REPLACE_S = 3.0
# Number of goal ids remembered, since statuses may arrive late.
GOALS_MAX = 100
# Expiry of another client's goal without status updates: a quickly restarted navigator has lost the
# goal and never reports it.
OTHERS_S = 600.0
_UNDER_WAY = (GoalStatus.STATUS_ACCEPTED, GoalStatus.STATUS_EXECUTING, GoalStatus.STATUS_CANCELING)


def robot_fault(code: int, reason: str, had_feedback: bool, age_s: float) -> str:
    """
    Return the robot fault that aborted a goal, or '' if it counts against the task.

    NavigateToPose returns the lowest code of the actions in its behaviour tree. The numbers are
    those of nav2_msgs/action in 1.3.12 (Jazzy), 1.4.2 (Kilted) and 1.5.1 (Lyrical). Each
    distribution only adds codes, so one table serves all. Any other code counts against the task,
    UNKNOWN included: a task that no robot can do has to end.

    Jazzy and Kilted accept a goal that they cannot start, and may abort it with an empty result.
    """
    if code in ROBOT_FAULTS:
        return f'{ROBOT_FAULTS[code]} {reason}'
    return '' if code or reason or had_feedback or age_s > REFUSAL_S else REFUSED


class Navigator:
    """
    Client that sends navigation goals.

    The navigator may still have a goal from a killed worker. The client therefore first cancels all
    goals, and is not `ready` until that is acknowledged.

    An operator may send the robot elsewhere, for example from RViz. Nav2 then aborts the previous
    goal as if it were unreachable.

    :ivar recovered_ns: start time of the last recovery, on the `now_ns` clock.
    """

    def __init__(self, node: Node, group: CallbackGroup, now_ns: Callable[[], int]) -> None:
        self.recovered_ns = 0
        self._now_ns = now_ns
        self._node = node
        self._client = ActionClient(node, NavigateToPose, NAME, callback_group=group)
        self._presence = ServerPresence(self._client.server_is_ready)
        self._cleared = False
        self._asked_s = -math.inf
        # Goals that may still be active; the last is current, the others were abandoned.
        self._calls: list[ActionCall] = []
        self._driven_s = -math.inf
        self._own: deque[bytes] = deque(maxlen=GOALS_MAX)
        # When each action was last seen with a goal of another client.
        self._others_s: dict[str, float] = {}
        self._statuses = [
            node.create_subscription(
                GoalStatusArray,
                f'{name}/_action/status',
                functools.partial(self._on_status, name),
                qos_profile_action_status_default,
                callback_group=group,
            )
            for name in NAVIGATORS
        ]

    def _on_status(self, name: str, message: GoalStatusArray) -> None:
        others = any(
            each.status in _UNDER_WAY and bytes(each.goal_info.goal_id.uuid) not in self._own
            for each in message.status_list
        )
        self._others_s[name] = time.monotonic() if others else -math.inf

    @property
    def taken_over(self) -> bool:
        """Return whether another client has sent the robot a goal."""
        return any(time.monotonic() - seen_s < OTHERS_S for seen_s in self._others_s.values())

    def look(self) -> None:
        """Poll the navigator and its goals; call this periodically."""
        for call in self._calls:
            call.look()
        self._calls = [call for call in self._calls if not call.over]
        now_s = time.monotonic()
        if not self._presence.there:
            self._others_s.clear()
        if not self._cleared and self._presence.there and now_s - self._asked_s > AGAIN_S:
            self._asked_s = now_s
            # The id 0 means all goals.
            everything = ClientGoalHandle(self._client, GoalInfo().goal_id, None)
            everything.cancel_goal_async().add_done_callback(self._dropped)

    def _dropped(self, future: Any) -> None:
        self._cleared = future.exception() is None

    def refusal(self, busy: bool) -> str:
        """
        Return why the navigator cannot drive the robot, or '' if it can.

        :param busy: whether a goal is expected to be active.
        """
        if not self._presence.there:
            return f"no server for the action '{NAME}': is Nav2 running, in this namespace?"
        if not self._cleared:
            return 'the navigator does not answer'
        replaces = busy and time.monotonic() - self._driven_s < REPLACE_S
        if not replaces and sum(not call.over for call in self._calls) > busy:
            return 'the navigator does not end a goal that was cancelled; restart it'
        return ''

    def idle(self, looked: bool) -> bool:
        """
        Return whether no goal of an earlier worker can still be active.

        :param looked: whether there was enough time to discover the navigator.
        """
        return self._cleared or (looked and not self._presence.there)

    def drive(
        self, frame: str, stamp: Time, place: tuple[float, float, float], yaw: float, told: Told
    ) -> ActionCall:
        """
        Send the robot to a position, replacing its previous goal.

        :param yaw: heading at the goal.
        """
        x, y, z = place
        turned = Quaternion(z=math.sin(yaw / 2), w=math.cos(yaw / 2))
        pose = PoseStamped(
            header=Header(frame_id=frame, stamp=stamp),
            pose=Pose(position=Point(x=x, y=y, z=z), orientation=turned),
        )
        sent_s = self._driven_s = time.monotonic()
        recoveries: int | None = None

        def feedback(message: Any) -> None:
            nonlocal recoveries
            if message.feedback.number_of_recoveries > (recoveries or 0):
                self.recovered_ns = self._now_ns()
            recoveries = message.feedback.number_of_recoveries

        def ended(end: CallEnd, reason: str) -> None:
            if end is CallEnd.ABORTED:
                age_s = time.monotonic() - sent_s
                if self.taken_over:
                    end = CallEnd.CANCELLED
                elif fault := robot_fault(call.error_code, reason, recoveries is not None, age_s):
                    end, reason = CallEnd.ROBOT_FAULT, fault
            told(end, reason)

        goal = NavigateToPose.Goal(pose=pose)
        call = ActionCall(self._client, self._presence, goal, ended, feedback)
        self._own.append(call.goal_id)
        self._calls.append(call)
        return call

    def destroy(self) -> None:
        """Cancel the active goals and destroy the client."""
        for call in self._calls:
            if not call.over:
                call.cancel()
        self._client.destroy()
        for subscription in self._statuses:
            self._node.destroy_subscription(subscription)
