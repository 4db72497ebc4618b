"""The diagnostic status of route_driver: its findings about the robot's Nav2."""

from __future__ import annotations

from collections.abc import Callable
import math
import time

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus, KeyValue
from nav_msgs.msg import OccupancyGrid
import numpy as np
from rclpy.callback_groups import CallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.node import Node

from swarm_consensus.core.base.geometry.occupancy import FREE, OCCUPIED
from swarm_consensus.core.health.finding import Finding, Severity, findings_to_text
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.core.ros.silent_topics import findings_value
from swarm_consensus.features.fleet.driving.node.parameter_reader import ParameterReader
from swarm_consensus.features.fleet.routes.finding_kinds import FOLLOW_PATH_MISSING, MAP_DIFFERS
from swarm_consensus.features.fleet.routes.fitness import map_finding
from swarm_consensus.features.fleet.routes.nav2_check.report import (
    ADVICE,
    SUBJECT,
    UNEXAMINED,
    Nav2Report,
    check_nav2,
    needed_names,
)
from swarm_consensus.features.fleet.routes.nav2_check.sections import NODES, DrivingSettings
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid

# Nav2 needs up to 20 s to start.
MISSING_S = 30.0
# The period of the diagnostic status.
REPORT_S = 1.0


class DriverHealth:
    """
    Compares the topic `map` with the site, watches `follow_path`, and checks Nav2's parameters.

    :param available: returns whether `follow_path` has an active server.
    :param driver: the settings with which those parameters must agree.
    :param input_status: returns the status of the check of inputs, which is published too.
    :param of_goals: returns the findings about the goals of clients.
    """

    def __init__(
        self,
        node: Node,
        group: CallbackGroup,
        robot: str,
        floor: FloorGrid,
        available: Callable[[], bool],
        driver: DrivingSettings,
        input_status: Callable[[], DiagnosticStatus],
        of_goals: Callable[[], list[Finding]] = list,
    ) -> None:
        self._input_status = input_status
        self._of_goals = of_goals
        self._node = node
        self._robot = robot
        self._floor = floor
        self._available = available
        self._driver = driver
        self._readers = {name: ParameterReader(node, group, name, needed_names) for name in NODES}
        # When `follow_path` last had an active server, or this object was created.
        self._available_s = time.monotonic()
        self._map_finding: Finding | None = None
        self._publisher = node.create_publisher(DiagnosticArray, '/diagnostics', 10)
        self._maps = node.create_subscription(
            OccupancyGrid, 'map', self._on_map, latched_qos(1), callback_group=group
        )
        steady = Clock(clock_type=ClockType.STEADY_TIME)
        self._timer = node.create_timer(REPORT_S, self._report, group, steady)

    def destroy(self) -> None:
        """Destroy the ROS entities."""
        self._node.destroy_timer(self._timer)
        self._node.destroy_subscription(self._maps)
        self._node.destroy_publisher(self._publisher)
        for reader in self._readers.values():
            reader.destroy()

    def _on_map(self, message: OccupancyGrid) -> None:
        grid = _floor_grid(message)
        if grid is None:
            text = "the robot's map has an invalid size or origin"
            self._map_finding = MAP_DIFFERS.finding(text)
        else:
            self._map_finding = map_finding(self._floor, grid)

    def _findings(self) -> list[Finding]:
        found = self._of_goals()
        now_s = time.monotonic()
        if self._available():
            self._available_s = now_s
        elif now_s - self._available_s >= MISSING_S:
            text = 'the action follow_path has no active server, so the robot cannot drive'
            fix = "start and activate Nav2's controller_server in the robot's namespace"
            found.append(FOLLOW_PATH_MISSING.finding(text, fix, Severity.ERROR))
        if self._map_finding is not None:
            found.append(self._map_finding)
        return found

    def _check_parameters(self) -> Nav2Report:
        now_s = time.monotonic()
        for reader in self._readers.values():
            reader.step(now_s)
        readings = {name: reader.reading for name, reader in self._readers.items()}
        return check_nav2(readings, self._driver)

    def _report(self) -> None:
        parameters = self._check_parameters()
        # A stock Nav2 works, so what only costs speed changes neither the level nor the message.
        found = [*self._findings(), *parameters.problems]
        if any(each.severity is Severity.ERROR for each in found):
            level = DiagnosticStatus.ERROR
        elif found:
            level = DiagnosticStatus.WARN
        else:
            level = DiagnosticStatus.OK
        status = DiagnosticStatus(
            level=level,
            name=f'{self._node.get_fully_qualified_name().lstrip("/")}: {SUBJECT}',
            message='; '.join(each.text for each in found) or 'no findings',
            hardware_id=self._robot,
            values=[
                findings_value(found),
                KeyValue(key=ADVICE, value=findings_to_text(parameters.advice)),
                KeyValue(key=UNEXAMINED, value='\n'.join(parameters.unexamined)),
            ],
        )
        array = DiagnosticArray(status=[status, self._input_status()])
        array.header.stamp = self._node.get_clock().now().to_msg()
        self._publisher.publish(array)


def _floor_grid(message: OccupancyGrid) -> FloorGrid | None:
    """Return the walls of a map, or None if its size or origin is invalid."""
    info = message.info
    cells = np.asarray(message.data, np.int8)
    position = info.origin.position
    # AMCL and the costmaps ignore the orientation.
    origin = position.x, position.y, 0.0
    if not (math.isfinite(sum(origin)) and 0 < info.resolution < math.inf):
        return None
    if cells.size == 0 or cells.size != info.height * info.width:
        return None
    walls = ((cells < FREE) | (cells >= OCCUPIED)).reshape(info.height, info.width)
    return FloorGrid(walls, info.resolution, origin)
