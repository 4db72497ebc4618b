"""The client for a robot's navigator: Nav2, or any other `navigate_to_pose` server."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
import functools
import math
import time
from typing import Any

from action_msgs.msg import GoalStatus, GoalStatusArray
from geometry_msgs.msg import Point, Pose, PoseStamped, Quaternion
from lifecycle_msgs.msg import State, TransitionEvent
from lifecycle_msgs.srv import GetState
from nav2_msgs.action import NavigateToPose
from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node
from rclpy.qos import qos_profile_action_status_default
from std_msgs.msg import Header

from swarm_consensus.features.tasks.protocol.execution.execution import CallEnd
from swarm_consensus.features.tasks.protocol.execution.nav2_driver import NAME, Nav2Driver, Place
from swarm_consensus.features.tasks.worker.calls import ActionCall, ServerPresence
from swarm_consensus.features.tasks.worker.goal_client import GoalClient

# Nav2 runs only one of its navigators at a time.
NAVIGATORS = (NAME, 'navigate_through_poses')
STATE_SERVICE, TRANSITIONS = 'bt_navigator/get_state', 'bt_navigator/transition_event'
# Discovery lists a killed server for 20 s, so it counts as gone after this many unanswered polls.
SILENT_POLLS = 10
# Requests for the state that are kept open, since a response may be late.
POLLS_OPEN = 4
# Number of goal ids remembered, since statuses may arrive late.
GOALS_MAX = 100
# Expiry of another client's goal without status updates: a quickly restarted navigator has lost the
# goal and never reports it.
OTHERS_S = 600.0
_UNDER_WAY = (GoalStatus.STATUS_ACCEPTED, GoalStatus.STATUS_EXECUTING, GoalStatus.STATUS_CANCELING)


class Navigator:
    """
    The ROS side of a `Nav2Driver`.

    An operator may send the robot elsewhere, for example from RViz. Nav2 then aborts the previous
    goal as if it were unreachable, so the goals of other clients are tracked.

    :param frame: frame of the goals.
    """

    def __init__(
        self, node: Node, group: CallbackGroup, now_ns: Callable[[], int], frame: str
    ) -> None:
        self.driver = Nav2Driver(self)
        self._now_ns = now_ns
        self._node = node
        self._frame = frame
        self._client = GoalClient(node, NavigateToPose, NAME, group)
        self._presence = ServerPresence(self._client.server_is_ready)
        self._state = node.create_client(GetState, STATE_SERVICE, callback_group=group)
        self._polls: deque[Any] = deque()
        self._silent_polls = 0
        self._active: bool | None = None
        # Goals that may still be active, by the driver's number.
        self._calls: dict[int, ActionCall] = {}
        self._own: deque[bytes] = deque(maxlen=GOALS_MAX)
        # When each action was last seen with a goal of another client.
        self._others_s: dict[str, float] = {}
        self._subscriptions = [
            node.create_subscription(
                GoalStatusArray,
                f'{name}/_action/status',
                functools.partial(self._on_status, name),
                qos_profile_action_status_default,
                callback_group=group,
            )
            for name in NAVIGATORS
        ]
        self._subscriptions.append(
            node.create_subscription(
                TransitionEvent, TRANSITIONS, lambda _: self._poll_state(), 1, callback_group=group
            )
        )

    def _on_status(self, name: str, message: GoalStatusArray) -> None:
        others = any(
            each.status in _UNDER_WAY and bytes(each.goal_info.goal_id.uuid) not in self._own
            for each in message.status_list
        )
        self._others_s[name] = time.monotonic() if others else -math.inf
        self._note_others()

    def _note_others(self) -> None:
        now_s = time.monotonic()
        self.driver.taken_over = any(now_s - at_s < OTHERS_S for at_s in self._others_s.values())

    def look(self) -> None:
        """Poll the navigator and its goals; call this periodically."""
        self._poll_state()
        self._take_feedback()
        for call in tuple(self._calls.values()):
            call.look()
        self._observe()

    def _observe(self) -> None:
        present = self._presence.there and self._silent_polls <= SILENT_POLLS
        if not present:
            self._others_s.clear()
        self._note_others()
        self.driver.observe(self._now_ns(), present, self._active)

    def _poll_state(self) -> None:
        if not self._state.service_is_ready():
            # An action that has just vanished still counts as present, so it keeps its state.
            if self._client.server_is_ready() or not self._presence.there:
                self._active, self._silent_polls = None, 0
            return
        self._silent_polls += 1
        if len(self._polls) >= POLLS_OPEN:
            self._state.remove_pending_request(self._polls.popleft())
        self._polls.append(self._state.call_async(GetState.Request()))
        self._polls[-1].add_done_callback(self._on_state)

    def _on_state(self, future: Any) -> None:
        self._active = future.result().current_state.id == State.PRIMARY_STATE_ACTIVE
        self._silent_polls = 0
        self._observe()

    def _take_feedback(self) -> None:
        if (message := self._client.take_feedback()) is None:
            return
        self._silent_polls = 0
        for goal, call in self._calls.items():
            if call.goal_id == bytes(message.goal_id.uuid):
                self.driver.feedback(self._now_ns(), goal, message.feedback.number_of_recoveries)

    def send(self, goal: int, place: Place, yaw: float) -> None:
        x, y, z = place
        turned = Quaternion(z=math.sin(yaw / 2), w=math.cos(yaw / 2))
        pose = PoseStamped(
            header=Header(frame_id=self._frame, stamp=self._node.get_clock().now().to_msg()),
            pose=Pose(position=Point(x=x, y=y, z=z), orientation=turned),
        )

        def ended(end: CallEnd, reason: str) -> None:
            self._take_feedback()
            code, text = self._calls.pop(goal).error
            self.driver.ended(self._now_ns(), goal, end, code, text if code else reason)

        call = ActionCall(self._client, self._presence, NavigateToPose.Goal(pose=pose), ended)
        self._calls[goal] = call
        self._own.append(call.goal_id)

    def cancel(self, goal: int) -> None:
        if goal in self._calls:
            self._calls[goal].cancel()

    def cancel_all(self) -> None:
        self._client.cancel().add_done_callback(lambda _: self.driver.cleared())

    def destroy(self) -> None:
        """Cancel the active goals and destroy the clients."""
        for call in self._calls.values():
            call.cancel()
        self._client.destroy()
        self._node.destroy_client(self._state)
        for subscription in self._subscriptions:
            self._node.destroy_subscription(subscription)
