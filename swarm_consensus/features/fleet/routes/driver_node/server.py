"""The action `navigate_on_route`, and the goal topic for RViz."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any
import uuid

from geometry_msgs.msg import PoseStamped
from nav2_msgs.action import NavigateToPose
from rclpy.action import ActionServer, CancelResponse, GoalResponse
from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node

from swarm_consensus.core.ros.patches.parking import YieldingFuture
from swarm_consensus.features.fleet.driving.node.goal_client import GoalClient
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd, error_text
from swarm_consensus.features.fleet.driving.protocol.nav2_driver import ROUTE_ACTION
from swarm_consensus.features.fleet.routes.driver_node.goals import GoalEnded


class RouteActionServer:
    """
    Accepts every goal while it is active, as Nav2 does.

    :param begin: takes a goal and the function that ends it; returns whether the goal has started.
    :ivar active: whether goals are accepted; set by the caller.
    :ivar handle: the goal that has started and not yet ended, or None.
    :ivar open: number of goals whose result has not been set.
    """

    def __init__(
        self, node: Node, group: CallbackGroup, begin: Callable[[Any, GoalEnded], bool]
    ) -> None:
        self.active = False
        self.open = 0
        self.handle: Any = None
        self._node = node
        self._begin = begin
        self._server = ActionServer(
            node,
            NavigateToPose,
            ROUTE_ACTION,
            lambda handle: NavigateToPose.Result(),  # `_accepted` replaces it
            callback_group=group,
            goal_callback=lambda _: GoalResponse.ACCEPT if self.active else GoalResponse.REJECT,
            handle_accepted_callback=self._accepted,
            cancel_callback=lambda _: CancelResponse.ACCEPT,
        )
        # Goals of the topic go through the action, so that its other clients see them.
        self._client = GoalClient(node, NavigateToPose, ROUTE_ACTION, group)
        self._topic = node.create_subscription(
            PoseStamped, 'route_goal_pose', self._on_pose, 1, callback_group=group
        )

    def _on_pose(self, pose: PoseStamped) -> None:
        self._client.send(uuid.uuid4().bytes, NavigateToPose.Goal(pose=pose))

    def _accepted(self, handle: Any) -> None:
        # Awaiting a plain future of rclpy would keep the executor busy during the whole drive.
        future: Any = YieldingFuture(executor=self._node.executor)
        self.open += 1
        handle.execute(partial(self._conclude, future))
        if self._begin(handle.request, partial(self._ended, handle, future)):
            self.handle = handle

    def _ended(self, handle: Any, future: Any, end: CallEnd, code: int, text: str) -> None:
        if handle is self.handle:
            self.handle = None
        if text:
            self._node.get_logger().warning(f'the goal has failed: {error_text(code, text)}')
        result = NavigateToPose.Result(error_code=int(code), error_msg=text)
        future.set_result((end, result))

    async def _conclude(self, future: Any, handle: Any) -> NavigateToPose.Result:
        end, result = await future
        if end is CallEnd.SUCCEEDED:
            handle.succeed()
        elif handle.is_cancel_requested:
            handle.canceled()
        else:
            handle.abort()
        self.open -= 1
        return result

    def destroy(self) -> None:
        """Destroy the ROS entities."""
        self._node.destroy_subscription(self._topic)
        self._client.destroy()
        self._server.destroy()
