"""A lidar that is off in the dock, as that of a TurtleBot 4, for a robot of the fast world."""

from __future__ import annotations

from functools import partial
import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.charging.protocol.dock import dock_areas
from swarm_consensus.features.fleet.driving.inputs import topics
from swarm_consensus.features.fleet.driving.inputs.check import InputCheck, ObservedNode
from swarm_consensus.features.fleet.driving.inputs.report import InputState
from swarm_consensus.features.fleet.driving.protocol.dock_odometry import DockOdometry
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.simulation.fleet.robot import FleetRobot

SCAN = topics.NodeInput(topics.LOCAL_COSTMAP, '/scan', topics.SCAN)
NODES = {topics.LOCAL_COSTMAP: ObservedNode([SCAN], {})}
# A pose that the odometry has continued is at most this far from the true one.
ERROR_MAX_M = 0.2


class PowerSaver:
    """
    Switches one robot's lidar. Checks that Nav2 has no goal without it, and that the pose is true.

    :ivar start_s: how long the lidar stays off after the dock.
    :ivar states: those that the check of Nav2's inputs has had.
    """

    def __init__(self, robot: FleetRobot, start_s: float) -> None:
        self.start_s = start_s
        self.states: set[InputState] = set()
        self._docked_ns: int | None = None
        self.boot(robot)

    def boot(self, robot: FleetRobot) -> None:
        """Forget the pose, as nodes do when they start."""
        site = robot._site
        self._check = InputCheck('/', 2 * SECOND, ())
        self._odometry = DockOdometry(dock_areas(site.named(), site.dock_distance))
        robot.locate = partial(self._locate, robot)

    def _locate(self, robot: FleetRobot, now_ns: int) -> RobotLocation | str:
        if robot.body.battery.charging:
            self._docked_ns = now_ns
        is_on = self._docked_ns is None or now_ns - self._docked_ns > self.start_s * SECOND
        robot.body.lidar_works = is_on
        at = FleetRobot.locate(robot, now_ns)
        self._odometry.presume(robot.worker.presumed_pose)
        if is_on:
            self._odometry.localized(at)
        else:
            assert robot.nav2.goal is None
            at = self._odometry.advance(now_ns, at.smooth)
            assert at is None or math.dist((at.x_m, at.y_m), robot.body.position) < ERROR_MAX_M
        robot.worker.lidar_off = at is None
        report = self._check.poll(
            now_ns,
            NODES,
            ['/scan'] if is_on else [],
            navigator=topics.NavigatorKind.NAV2,
            at_dock=self._odometry.at_dock,
        )
        self.states.add(report.state)
        robot.routes.input_refusal = report.refusal(by_odometry=False)
        return at or 'the localization sends no transform'
