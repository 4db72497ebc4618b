"""The client for `follow_path` of Nav2's controller_server."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from nav2_msgs.action import FollowPath
from nav_msgs.msg import Path
from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node

from swarm_consensus.core.geometry.types import Pose
from swarm_consensus.features.driving.node.navigator import Navigator, stamped_pose

_PLUGINS = ('controller_id', 'goal_checker_id', 'progress_checker_id')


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
