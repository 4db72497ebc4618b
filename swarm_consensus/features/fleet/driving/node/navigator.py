"""The client for a robot's navigator: Nav2, or any other `navigate_to_pose` server."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
import functools
import math
import time
from typing import Any

from action_msgs.msg import GoalStatus, GoalStatusArray
from diagnostic_msgs.msg import DiagnosticStatus
from geometry_msgs.msg import PoseStamped
from lifecycle_msgs.msg import State, TransitionEvent
from lifecycle_msgs.srv import GetState
from nav2_msgs.action import NavigateToPose
from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node
from rclpy.qos import DurabilityPolicy, QoSProfile, qos_profile_action_status_default
from std_msgs.msg import Float64

from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.features.fleet.driving.node.calls import ActionCall, ServerPresence
from swarm_consensus.features.fleet.driving.node.goal_client import GoalClient
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.driving.protocol.nav2_driver import (
    NAV2_ACTION,
    ROUTE_ACTION,
    WAITING,
    WORKER_GOAL,
    WORKER_GOAL_ANY_YAW,
    DriveStatus,
    Nav2Driver,
    RouteActionDriver,
)

# Nav2 runs only one of its navigators at a time.
NAVIGATORS = (NAV2_ACTION, 'navigate_through_poses')
LATCHED = QoSProfile(depth=1, durability=DurabilityPolicy.TRANSIENT_LOCAL)
# Discovery lists a killed server for 20 s, so it counts as gone after this many unanswered polls.
SILENT_POLLS = 10
# Requests for the state that are kept open, since a response may be late.
POLLS_OPEN = 4
# Number of goal ids remembered, since statuses may arrive late.
GOALS_MAX = 100
# Expiry of another client's goal without status updates: a quickly restarted navigator has lost the
# goal and never reports it.
OTHERS_S = 600.0
# The value on `keep_place` that lets the robot park; others are the expected work in s.
MAY_PARK = -1.0
_UNDER_WAY = (GoalStatus.STATUS_ACCEPTED, GoalStatus.STATUS_EXECUTING, GoalStatus.STATUS_CANCELING)


def stamped_pose(frame: str, place: Point3, yaw: float) -> PoseStamped:
    """Return a pose with a zero stamp."""
    stamped = PoseStamped()
    stamped.header.frame_id = frame
    position = stamped.pose.position
    position.x, position.y, position.z = map(float, place)
    stamped.pose.orientation.z = math.sin(yaw / 2)
    stamped.pose.orientation.w = math.cos(yaw / 2)
    return stamped


class Navigator:
    """
    The ROS side of a `Nav2Driver`.

    An operator may send the robot elsewhere, for example from RViz. Nav2 then aborts the previous
    goal as if it were unreachable, so the goals of other clients are tracked.

    :param frame: frame of the goals.
    """

    # The name and type of the action.
    action = NAV2_ACTION
    kind: Any = NavigateToPose
    # The lifecycle node that serves the action.
    server = 'bt_navigator'
    # The `behavior_tree` of the goals.
    tree = ''
    # Further actions whose goals take the robot over.
    watched: tuple[str, ...] = NAVIGATORS
    driver_type = Nav2Driver

    def __init__(
        self, node: Node, group: CallbackGroup, now_ns: Callable[[], int], frame: str
    ) -> None:
        self.driver = self.driver_type(self)
        self._now_ns = now_ns
        self._node = node
        self._frame = frame
        self._client = GoalClient(node, self.kind, self.action, group)
        self._presence = ServerPresence(self._client.server_is_ready)
        self._state_client = node.create_client(
            GetState, f'{self.server}/get_state', callback_group=group
        )
        self._polls: deque[Any] = deque()
        # Requests for the state since the last response or feedback.
        self._silent_polls = 0
        # Whether the lifecycle state is active; None if the server reports none.
        self._active: bool | None = None
        # Goals that may still be active, by the driver's number.
        self._calls: dict[int, ActionCall] = {}
        self._own_goal_ids: deque[bytes] = deque(maxlen=GOALS_MAX)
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
            for name in dict.fromkeys((self.action, *self.watched))
        ]
        self._subscriptions.append(
            node.create_subscription(
                TransitionEvent,
                f'{self.server}/transition_event',
                lambda _: self._poll_state(),
                1,
                callback_group=group,
            )
        )

    def _on_status(self, name: str, message: GoalStatusArray) -> None:
        others = any(
            each.status in _UNDER_WAY
            and bytes(each.goal_info.goal_id.uuid) not in self._own_goal_ids
            for each in message.status_list
        )
        if others:
            self._others_s[name] = time.monotonic()
        else:
            self._others_s.pop(name, None)
        self._update_taken_over()

    def _update_taken_over(self) -> None:
        now_s = time.monotonic()
        self.driver.taken_over = any(now_s - at_s < OTHERS_S for at_s in self._others_s.values())

    def look(self) -> None:
        """Poll the navigator and its goals; call this periodically."""
        self._poll_state()
        self._take_feedback()
        for call in tuple(self._calls.values()):
            call.look()
        self._observe()

    def tick(self) -> str:
        """Prepare a step of the worker; return whom the robot waits for, or ''."""
        return ''

    def _observe(self) -> None:
        present = self._presence.there and self._silent_polls <= SILENT_POLLS
        if not present:
            self._others_s.clear()
        self._update_taken_over()
        self.driver.observe(self._now_ns(), present, self._active)

    def _poll_state(self) -> None:
        if not self._state_client.service_is_ready():
            # An action that has just vanished still counts as present, so it keeps its state.
            if self._client.server_is_ready() or not self._presence.there:
                self._active = None
                self._silent_polls = 0
            return
        self._silent_polls += 1
        if len(self._polls) >= POLLS_OPEN:
            self._state_client.remove_pending_request(self._polls.popleft())
        poll = self._state_client.call_async(GetState.Request())
        self._polls.append(poll)
        poll.add_done_callback(self._on_state)

    def _on_state(self, future: Any) -> None:
        if self._client.destroyed:
            return
        self._active = future.result().current_state.id == State.PRIMARY_STATE_ACTIVE
        self._silent_polls = 0
        self._observe()

    def _take_feedback(self) -> None:
        if self._client.destroyed or (message := self._client.take_feedback()) is None:
            return
        self._silent_polls = 0
        for goal, call in self._calls.items():
            if call.goal_id == bytes(message.goal_id.uuid):
                recoveries = getattr(message.feedback, 'number_of_recoveries', 0)
                self.driver.feedback(self._now_ns(), goal, recoveries)

    def send(self, goal: int, place: Point3, yaw: float) -> None:
        pose = stamped_pose(self._frame, place, yaw)
        pose.header.stamp = self._node.get_clock().now().to_msg()
        self._call(goal, NavigateToPose.Goal(pose=pose, behavior_tree=self.tree), self.driver.ended)

    def _call(self, goal: int, request: Any, report: Callable[..., object]) -> None:
        """Send a goal. `report` receives its end, with the arguments of `Nav2Driver.ended`."""

        def ended(end: CallEnd, reason: str) -> None:
            self._take_feedback()
            call = self._calls.pop(goal)
            text = call.error_msg if call.error_code else reason
            report(self._now_ns(), goal, end, call.error_code, text)

        call = ActionCall(self._client, self._presence, request, ended)
        self._calls[goal] = call
        self._own_goal_ids.append(call.goal_id)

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
        self._node.destroy_client(self._state_client)
        for subscription in self._subscriptions:
            self._node.destroy_subscription(subscription)


class RouteNavigator(Navigator):
    """Drives through route_driver, and keeps it from parking a robot that has a task."""

    action = ROUTE_ACTION
    server = 'route_driver'
    driver_type = RouteActionDriver
    driver: RouteActionDriver

    def __init__(
        self, node: Node, group: CallbackGroup, now_ns: Callable[[], int], frame: str
    ) -> None:
        super().__init__(node, group, now_ns, frame)
        self._keep = node.create_publisher(Float64, 'keep_place', LATCHED)
        # The last message on `keep_place`; None before the first.
        self._kept_s: float | None = None
        self._subscriptions.append(
            node.create_subscription(
                DiagnosticStatus, 'drive_status', self._on_report, LATCHED, callback_group=group
            )
        )

    def _on_report(self, message: DiagnosticStatus) -> None:
        self.driver.status = DriveStatus(message.name, message.message)

    def tick(self) -> str:
        self.driver.tick(self._now_ns())
        self._keep_place(self.driver.keep_s)
        code, text = self.driver.status
        return text if code == WAITING and self.driver.available else ''

    def send(self, goal: int, place: Point3, yaw: float) -> None:
        self._keep_place(self.driver.keep_s)
        self.tree = WORKER_GOAL_ANY_YAW if self.driver.any_yaw else WORKER_GOAL
        super().send(goal, place, yaw)

    def _keep_place(self, work_s: float | None) -> None:
        keep_s = MAY_PARK if work_s is None else work_s
        if keep_s != self._kept_s:
            self._kept_s = keep_s
            self._keep.publish(Float64(data=keep_s))

    def destroy(self) -> None:
        super().destroy()
        self._node.destroy_publisher(self._keep)
