"""The robot's newest laser scan, converted to the frame of the map when it is needed."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np
from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node
from rclpy.qos import QoSProfile, ReliabilityPolicy
from rclpy.serialization import deserialize_message
from sensor_msgs.msg import LaserScan

from swarm_consensus.core.base.geometry.rigid import Transform
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.routes.driving.scan import FloorScan

# An older scan is not used.
SCAN_NS = SECOND
# A best effort subscription matches every lidar driver.
_QOS = QoSProfile(depth=1, reliability=ReliabilityPolicy.BEST_EFFORT)


class Lidar:
    """
    Subscribes to a topic of type LaserScan.

    :param to_map: returns the transform from a frame to the map at a stamp in ns, or the newest one
        if that is older; it raises PerceptionError if there is none.
    """

    def __init__(
        self,
        node: Node,
        group: CallbackGroup,
        topic: str,
        now_ns: Callable[[], int],
        to_map: Callable[[str, int], Transform],
    ) -> None:
        self._node = node
        self._now_ns = now_ns
        self._to_map = to_map
        # Scans are needed rarely, so they stay serialized until then.
        self._newest: bytes | None = None
        self._received_ns = 0
        self._subscription = node.create_subscription(
            LaserScan, topic, self._on_scan, _QOS, callback_group=group, raw=True
        )

    def destroy(self) -> None:
        """Destroy the subscription."""
        self._node.destroy_subscription(self._subscription)

    def scan(self) -> FloorScan | None:
        """Return the newest scan, or None if there is no current one with a transform."""
        if self._newest is None or self._now_ns() - self._received_ns > SCAN_NS:
            return None
        message = deserialize_message(self._newest, LaserScan)
        stamp = message.header.stamp
        try:
            transform = self._to_map(message.header.frame_id, stamp.sec * SECOND + stamp.nanosec)
        except PerceptionError as error:
            self._node.get_logger().warning(f'ignoring the scan: {error}', throttle_duration_sec=60)
            return None
        return floor_scan(message, transform)

    def _on_scan(self, serialized: bytes) -> None:
        self._newest = serialized
        self._received_ns = self._now_ns()


def floor_scan(message: LaserScan, to_map: Transform) -> FloorScan | None:
    """Return a scan in the frame of the map, or None if it has no valid ray (REP 117)."""
    ranges_m = np.array(message.ranges, np.float64)
    # Many drivers report 0 or the minimum for an invalid ray, and the maximum for no return.
    ranges_m[ranges_m <= message.range_min] = np.nan
    ranges_m[ranges_m >= message.range_max] = np.inf
    if np.isnan(ranges_m).all() or not np.isfinite(message.angle_min + message.angle_increment):
        return None
    angles = message.angle_min + message.angle_increment * np.arange(len(ranges_m))
    # The rotation also serves a lidar that is mounted upside down.
    directions = np.stack((np.cos(angles), np.sin(angles)), axis=1) @ to_map.rotation[:2, :2].T
    x_m, y_m, _ = to_map.translation
    return FloorScan((float(x_m), float(y_m)), directions, ranges_m, message.range_max)
