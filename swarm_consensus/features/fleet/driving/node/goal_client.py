"""An action client whose feedback is polled, since a callback at Nav2's 100 Hz is expensive."""

from __future__ import annotations

from typing import Any

from action_msgs.msg import GoalInfo
from action_msgs.srv import CancelGoal
from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node
from rclpy.qos import QoSProfile, ReliabilityPolicy

from swarm_consensus.core.ros.patches.action_client import goal_id
from swarm_consensus.core.ros.patches.node_internals import HiddenSubscription

NEWEST = QoSProfile(depth=1, reliability=ReliabilityPolicy.BEST_EFFORT)
# In a request to cancel, the zero id stands for the goals of all clients.
ALL_GOALS = bytes(16)


class GoalClient:
    """Calls the services of an action. Each request returns a future."""

    def __init__(self, node: Node, kind: Any, name: str, group: CallbackGroup) -> None:
        self._node = node
        self._types = kind.Impl
        # The callback of a response may still run after `destroy`.
        self.destroyed = False
        prefix = f'{node.resolve_topic_name(name)}/_action'

        def client(service: Any, part: str) -> Any:
            return node.create_client(service, f'{prefix}/{part}', callback_group=group)

        self._send = client(kind.Impl.SendGoalService, 'send_goal')
        self._result = client(kind.Impl.GetResultService, 'get_result')
        self._cancel = client(CancelGoal, 'cancel_goal')
        self._clients = (self._send, self._result, self._cancel)
        self._feedback = HiddenSubscription(
            node, kind.Impl.FeedbackMessage, f'{prefix}/feedback', NEWEST
        )

    def server_is_ready(self) -> bool:
        """Return whether the server has been discovered."""
        return all(client.service_is_ready() for client in self._clients)

    def send(self, uuid: bytes, goal: Any) -> Any:
        """Send a goal."""
        request = self._types.SendGoalService.Request(goal_id=goal_id(uuid), goal=goal)
        return self._send.call_async(request)

    def result(self, uuid: bytes) -> Any:
        """Request the result of a goal."""
        return self._result.call_async(self._types.GetResultService.Request(goal_id=goal_id(uuid)))

    def cancel(self, uuid: bytes = ALL_GOALS) -> Any:
        """Cancel a goal; the default means the goals of all clients."""
        info = GoalInfo(goal_id=goal_id(uuid))
        return self._cancel.call_async(CancelGoal.Request(goal_info=info))

    def take_feedback(self) -> Any:
        """Return the newest feedback message of any goal since the last call, or None."""
        return self._feedback.take_message()

    def destroy(self) -> None:
        """Destroy the clients and the subscription."""
        self.destroyed = True
        self._feedback.destroy()
        for client in self._clients:
            self._node.destroy_client(client)
