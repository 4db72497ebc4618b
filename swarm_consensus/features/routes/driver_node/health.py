"""The diagnostic status of route_driver: its findings about the robot's Nav2."""

from __future__ import annotations

from collections.abc import Callable
import math
import time

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus
from nav_msgs.msg import OccupancyGrid
import numpy as np
from rclpy.callback_groups import CallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.node import Node

from swarm_consensus.core.geometry.occupancy import FREE, OCCUPIED
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.core.ros.silent_topics import findings_value
from swarm_consensus.features.routes.fitness import map_finding
from swarm_consensus.features.site.graph.grid import FloorGrid

# Nav2 needs up to 20 s to start.
MISSING_S = 30.0


class DriverHealth:
    """
    Compares the topic `map` with the site, and watches `follow_path`.

    :param available: returns whether `follow_path` has an active server.
    """

    def __init__(
        self,
        node: Node,
        group: CallbackGroup,
        robot: str,
        floor: FloorGrid,
        available: Callable[[], bool],
    ) -> None:
        self._node, self._robot, self._floor, self._available = node, robot, floor, available
        self._seen_s = time.monotonic()
        self._map: Finding | None = None
        self._publisher = node.create_publisher(DiagnosticArray, '/diagnostics', 10)
        self._maps = node.create_subscription(
            OccupancyGrid, 'map', self._on_map, latched_qos(1), callback_group=group
        )
        steady = Clock(clock_type=ClockType.STEADY_TIME)
        self._timer = node.create_timer(1.0, self._report, group, steady)

    def destroy(self) -> None:
        """Destroy the ROS entities."""
        self._node.destroy_timer(self._timer)
        self._node.destroy_subscription(self._maps)
        self._node.destroy_publisher(self._publisher)

    def _on_map(self, message: OccupancyGrid) -> None:
        info, cells = message.info, np.asarray(message.data, np.int8)
        at, turn = info.origin.position, info.origin.orientation
        origin = at.x, at.y, 2 * math.atan2(turn.z, turn.w)
        valid = math.isfinite(sum(origin)) and 0 < info.resolution < math.inf
        if valid and 0 < cells.size == info.height * info.width:
            walls = ((cells < FREE) | (cells >= OCCUPIED)).reshape(info.height, info.width)
            self._map = map_finding(self._floor, FloorGrid(walls, info.resolution, origin))
        else:
            self._map = Finding('map-differs', "the robot's map has an invalid size or origin")

    def _report(self) -> None:
        found, now_s = [self._map] if self._map else [], time.monotonic()
        if self._available():
            self._seen_s = now_s
        elif now_s - self._seen_s >= MISSING_S:
            text = 'the action follow_path has no active server, so the robot cannot drive'
            fix = "start and activate Nav2's controller_server in the robot's namespace"
            found.insert(0, Finding('follow-path-missing', text, fix, Severity.ERROR))
        errors = any(each.severity is Severity.ERROR for each in found)
        level = DiagnosticStatus.ERROR if errors else DiagnosticStatus.WARN
        status = DiagnosticStatus(
            level=level if found else DiagnosticStatus.OK,
            name=f'{self._node.get_fully_qualified_name().lstrip("/")}: nav2',
            message='; '.join(each.text for each in found) or 'no findings',
            hardware_id=self._robot,
            values=[findings_value(found)],
        )
        array = DiagnosticArray(status=[status])
        array.header.stamp = self._node.get_clock().now().to_msg()
        self._publisher.publish(array)
