"""The navigator of a robot: Nav2, or what else offers `navigate_to_pose`."""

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

from swarm_consensus.nodes.action_client import ActionClient
from swarm_consensus.protocols.task_execution import CallEnd
from swarm_consensus.workers.calls import ActionCall, Presence, Told
from swarm_consensus.workers.nav2_errors import robot_fault

NAME = 'navigate_to_pose'
# Nav2 runs only one of its navigators at a time.
NAVIGATORS = (NAME, 'navigate_through_poses')
# Pause before a navigator is asked again to drop the goals of an earlier worker.
AGAIN_S = 3.0
# How long it may take to end a goal when it gets the next one.
REPLACE_S = 3.0
# Goals whose numbers are remembered, as statuses may come late.
GOALS_MAX = 100
# A goal of somebody else of which nothing is heard any more counts for so long: a navigator that
# was restarted at once does not know it, and says nothing.
OTHERS_S = 600.0
_UNDER_WAY = (GoalStatus.STATUS_ACCEPTED, GoalStatus.STATUS_EXECUTING, GoalStatus.STATUS_CANCELING)


class Navigator:
    """
    Drives the robot to places.

    It may still have a goal of a worker that was killed. So it is first told to drop all that it
    has, and until it has answered that, it is not `ready`.

    A person may send the robot elsewhere, as by RViz. Nav2 then gives up the goal before, as if it
    could not get there.

    :ivar recovered_ns: when it last started a recovery, by the clock `now_ns`.
    """

    def __init__(self, node: Node, group: CallbackGroup, now_ns: Callable[[], int]) -> None:
        self.recovered_ns = 0
        self._now_ns = now_ns
        self._node = node
        self._client = ActionClient(node, NavigateToPose, NAME, callback_group=group)
        self._presence = Presence(self._client.server_is_ready)
        self._cleared = False
        self._asked_s = -math.inf
        # Goals that it may still be at; the last one is in use, others were given up.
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
        """Return whether somebody else has sent the robot somewhere."""
        return any(time.monotonic() - seen_s < OTHERS_S for seen_s in self._others_s.values())

    def look(self) -> None:
        """Keep track of it; to be called now and then."""
        for call in self._calls:
            call.look()
        self._calls = [call for call in self._calls if not call.over]
        now_s = time.monotonic()
        if not self._presence.there:
            self._others_s.clear()
        if not self._cleared and self._presence.there and now_s - self._asked_s > AGAIN_S:
            self._asked_s = now_s
            # The id 0 stands for all goals.
            everything = ClientGoalHandle(self._client, GoalInfo().goal_id, None)
            everything.cancel_goal_async().add_done_callback(self._dropped)

    def _dropped(self, future: Any) -> None:
        self._cleared = future.exception() is None

    def refusal(self, busy: bool) -> str:
        """
        Return why it can drive the robot nowhere; '' where it can.

        :param busy: it is at a goal that somebody waits for.
        """
        if not self._presence.there:
            return f"nobody offers the action '{NAME}': is Nav2 running, in this namespace?"
        if not self._cleared:
            return 'the navigator does not answer'
        replaces = busy and time.monotonic() - self._driven_s < REPLACE_S
        if not replaces and sum(not call.over for call in self._calls) > busy:
            return 'the navigator does not end a goal that was cancelled; restart it'
        return ''

    def idle(self, looked: bool) -> bool:
        """
        Return whether no goal of an earlier worker can be under way.

        :param looked: there was time enough to find it.
        """
        return self._cleared or (looked and not self._presence.there)

    def drive(
        self, frame: str, stamp: Time, place: tuple[float, float, float], yaw: float, told: Told
    ) -> ActionCall:
        """
        Send the robot to a place, and no longer to where it was sent before.

        :param yaw: where it is to look when it is there.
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
        """Have it drop what it is at, and destroy the client."""
        for call in self._calls:
            if not call.over:
                call.cancel()
        self._client.destroy()
        for subscription in self._statuses:
            self._node.destroy_subscription(subscription)
