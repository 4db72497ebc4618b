"""Tells whether the lidar of a robot without a pose is switched off."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node
from sensor_msgs.msg import LaserScan

from swarm_consensus.features.fleet.driving.node.goal_client import NEWEST

TOPIC = 'scan'


class ScanWatch:
    """
    Subscribes to the scan only while it is asked to.

    :param timeout_ns: the longest silence of a lidar that is on.
    :ivar is_off: whether the topic has a publisher that sends nothing. Without one, the lidar may
        be running on another topic.
    """

    def __init__(
        self, node: Node, group: CallbackGroup, now_ns: Callable[[], int], timeout_ns: int
    ) -> None:
        self.is_off = False
        self.topic = node.resolve_topic_name(TOPIC)
        self._node = node
        self._group = group
        self._now_ns = now_ns
        self._timeout_ns = timeout_ns
        self._subscription: Any = None
        self._heard_ns = 0

    def poll(self, *, is_needed: bool) -> None:
        """Update `is_off`."""
        if not is_needed:
            self.destroy()
            return
        if self._subscription is None:
            self._heard_ns = self._now_ns()
            self._subscription = self._node.create_subscription(
                LaserScan, TOPIC, self._on_scan, NEWEST, callback_group=self._group, raw=True
            )
        is_silent = self._now_ns() - self._heard_ns > self._timeout_ns
        self.is_off = is_silent and self._node.count_publishers(self.topic) > 0

    def destroy(self) -> None:
        """Destroy the subscription."""
        self.is_off = False
        if self._subscription is not None:
            self._node.destroy_subscription(self._subscription)
            self._subscription = None

    def _on_scan(self, serialized: bytes) -> None:
        self._heard_ns = self._now_ns()
