"""The client for `follow_path` of Nav2's controller_server."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from nav2_msgs.action import FollowPath
from nav2_msgs.msg import SpeedLimit
from nav2_msgs.srv import ClearEntireCostmap
from nav_msgs.msg import Path
from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node

from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.features.fleet.driving.node.navigator import Navigator, stamped_pose
from swarm_consensus.features.fleet.routes.driving.controller import SpeedCap

_PLUGINS = ('controller_id', 'goal_checker_id', 'progress_checker_id')
CLEAR_SERVICE = 'local_costmap/clear_entirely_local_costmap'


class PathFollower(Navigator):
    """
    Implements `ControllerPort`.

    :ivar ended: receives the time, the goal's number, its end, and its error code and text.
    """

    action = 'follow_path'
    kind = FollowPath
    server = 'controller_server'
    watched = ()
    ended: Callable[..., object]

    def __init__(
        self, node: Node, group: CallbackGroup, now_ns: Callable[[], int], values: Mapping[str, Any]
    ) -> None:
        super().__init__(node, group, now_ns, values['map_frame'])
        self._plugins = {name: values[name] for name in _PLUGINS}
        # True once the server was without a goal of another client, such as an earlier driver.
        self._cleared = False
        self._may_clear_costmap = values['clear_costmap']
        self._costmap = node.create_client(ClearEntireCostmap, CLEAR_SERVICE, callback_group=group)
        # The newest request to that service.
        self._clearing: Any = None
        self._limits = node.create_publisher(SpeedLimit, 'speed_limit', 1)

    def destroy(self) -> None:
        self._node.destroy_client(self._costmap)
        self._node.destroy_publisher(self._limits)
        super().destroy()

    def limit_speed(self, limit: SpeedCap) -> None:
        self._limits.publish(SpeedLimit(**limit._asdict()))

    def clear_costmap(self) -> None:
        if not (self._may_clear_costmap and self._costmap.service_is_ready()):
            return
        # The response is empty, so only the newest request is kept in case that none comes.
        if self._clearing is not None:
            self._costmap.remove_pending_request(self._clearing)
        self._clearing = self._costmap.call_async(ClearEntireCostmap.Request())

    def ready(self) -> bool:
        """Return whether the server is active, and the goal of an earlier driver has ended."""
        if self.driver.idle(discovery_over=False) and not self.driver.taken_over:
            self._cleared = True
        return self._cleared and self.driver.available

    def stop(self) -> bool:
        """Cancel the active goals; return whether there are any."""
        for goal in self._calls:
            self.cancel(goal)
        return bool(self._calls)

    def follow(self, goal: int, poses: Sequence[Pose]) -> None:
        # Zero stamps mean the newest transform.
        path = Path(poses=[stamped_pose(self._frame, (x, y, 0.0), yaw) for x, y, yaw in poses])
        path.header.frame_id = self._frame
        self._call(goal, FollowPath.Goal(path=path, **self._plugins), self.ended)
