"""
sim_node: the robots of a swarm in a simulated world with walls, lidars and cameras (MuJoCo).

It publishes `/clock` and, in each robot's namespace, the same topics as the Gazebo bridge: `odom`,
`scan`, `camera/image_raw`, `camera/depth/image_raw`, the `camera_info` of both, `/tf` and
`/tf_static`; `cmd_vel` drives the robot. `/radio_links` lists the robots in radio range of each
other. With `navigator` it also drives them to goals, like Nav2. Time is paused while the node is
inactive.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
import functools
import math
import sys
import time
import traceback
from typing import Any, cast

from geometry_msgs.msg import Twist, TwistStamped
from nav_msgs.msg import Odometry
from sensor_msgs.msg import CameraInfo, Image, LaserScan
from tf2_msgs.msg import TFMessage

from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.core.ros.managed import StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.stop.node.velocity_topics import twist_of
from swarm_consensus.simulation.embedded.odometry import WheelOdometry
from swarm_consensus.simulation.embedded.physics import Physics, missing
from swarm_consensus.simulation.node import messages
from swarm_consensus.simulation.node.parameters import SIMULATION_PARAMETERS, SimulationSettings
from swarm_consensus.simulation.node.settings import arena_from, check_localization, namespaces_from
from swarm_consensus.simulation.node.velocity_input import FOLLOW_S, VelocityInput
from swarm_consensus.simulation.node.world import Timer, WorldThread
from swarm_consensus.simulation.node.world_node import DEPTH, REPORT_S, WorldNode

PARAMETERS = (*SIMULATION_PARAMETERS, *SiteSettings.parameters())


@value
class Body:
    """Odometry and ROS publishers of one simulated robot."""

    wheels: WheelOdometry
    odom: Any
    scan: Any
    image: Any
    depth: Any
    camera_infos: tuple[Any, Any]


class SimNode(WorldNode):
    """Node that simulates the world shared by all robots."""

    restartable = False

    def __init__(self) -> None:
        super().__init__('sim_node')
        self._settings = NodeParameters(
            self, changed=self._on_parameters, frozen=lambda: self._world is not None
        )
        self._physics: Physics | None = None
        self._world: WorldThread | None = None
        self._bodies: dict[str, Body] = {}
        self._schedule: dict[str, Timer] = {}
        # The robots whose invalid velocity has been logged.
        self._warned_robots: set[str] = set()
        self._report_due_s = 0.0
        values = self._settings.declare(p for p in SIMULATION_PARAMETERS if p.name == 'autostart')
        self.autostart = bool(values['autostart'])

    # -- lifecycle ----------------------------------------------------------------------------

    def configure(self) -> None:
        """Read the parameters, and create the world and the ROS entities."""
        values = self._settings.declare(p for p in PARAMETERS if p.name != 'autostart')
        self._settings.warn_of_unknown()
        settings = SimulationSettings.from_values(values)
        problem = missing(render=settings.camera_rate > 0.0)
        if problem:
            raise StartError(f'nothing can be simulated here: {problem}')
        try:
            check_localization(settings)
            arena = arena_from(values)
            namespaces = namespaces_from(values)
        except ValueError as error:
            raise StartError(str(error)) from None
        size = settings.image_width, settings.image_height
        self._physics = Physics(arena, size)
        self._create_services(settings, arena, namespaces)
        self._schedule = {
            name: Timer(getattr(settings, f'{name}_rate')) for name in ('odom', 'scan', 'camera')
        }
        self._create_entities(namespaces)
        self._world = WorldThread(
            self._physics,
            self._pace,
            settings.clock_rate,
            passed=self._on_step,
            failed=self._on_failure,
        )

    def _create_entities(self, namespaces: Mapping[str, str]) -> None:
        assert self._physics is not None
        for robot, namespace in namespaces.items():
            self._bodies[robot] = Body(
                wheels=WheelOdometry(*self._physics.wheels(robot)),
                odom=self._publisher(Odometry, f'{namespace}/odom', DEPTH),
                scan=self._publisher(LaserScan, f'{namespace}/scan', DEPTH),
                image=self._publisher(Image, f'{namespace}/camera/image_raw', DEPTH),
                depth=self._publisher(Image, f'{namespace}/camera/depth/image_raw', DEPTH),
                camera_infos=(
                    self._publisher(CameraInfo, f'{namespace}/camera/camera_info', DEPTH),
                    self._publisher(CameraInfo, f'{namespace}/camera/depth/camera_info', DEPTH),
                ),
            )
            on_command = functools.partial(self._on_command, robot)
            base = VelocityInput(self, Twist, f'{namespace}/cmd_vel', on_command, DEPTH)
            self._entities.callback(base.destroy)
            self._entities.callback(self.destroy_timer, self.create_timer(FOLLOW_S, base.follow))

    def activate(self) -> None:
        """Resume simulation time."""
        assert self._world is not None and self._physics is not None
        self._report_due_s = 0.0
        at = messages.stamp(self._physics.time_s)
        mounts = [each for robot in self._bodies for each in messages.mounts(robot, at)]
        self._mounts.publish(TFMessage(transforms=mounts))
        self._world.start()

    def deactivate(self) -> None:
        """Pause simulation time."""
        if self._world is not None:
            self._world.stop()

    def release(self) -> None:
        """Destroy the world and the ROS entities, which resets simulation time."""
        if self._world is not None:
            self._world.stop()
        self._world = None
        self._physics = None
        self._bodies.clear()
        super().release()

    def _on_parameters(self, changed: Mapping[str, Value]) -> None:
        if 'real_time_factor' in changed:
            self._pace.factor = cast(float, changed['real_time_factor'])

    # -- from ROS to the world ----------------------------------------------------------------

    def _on_command(self, robot: str, message: Twist | TwistStamped) -> None:
        command = twist_of(message)
        speed_mps = command.linear.x
        turn_radps = command.angular.z
        if not (math.isfinite(speed_mps) and math.isfinite(turn_radps)):
            if robot not in self._warned_robots:
                self._warned_robots.add(robot)
                self.get_logger().warning(
                    f'cmd_vel of {robot} is not finite and is ignored (logged once)'
                )
            return
        if self._world is not None:
            self._world.drive(robot, speed_mps, turn_radps)

    # -- from the world to ROS (world thread) ------------------------------------------------------

    def _on_step(self) -> None:
        """Publish the clock, then the sensor data that is due."""
        assert self._physics is not None
        physics = self._physics
        now_s = physics.time_s
        self._advance(physics, lambda robot: physics.pose(robot)[:2], now_s)
        is_scan_due = self._schedule['scan'].due(now_s)
        if is_scan_due and self._localization is not None:
            for robot in self._bodies:
                self._localization.note_scan(robot)
        if self._schedule['odom'].due(now_s):
            self._publish_odometry(physics, now_s)
        if is_scan_due:
            self._publish_scans(physics, now_s)
        if self._schedule['camera'].due(now_s):
            self._publish_images(physics, now_s)
        if time.monotonic() >= self._report_due_s:
            self._report_due_s = time.monotonic() + REPORT_S
            self._report(now_s)

    def _power(self, robot: str, on: bool) -> None:
        assert self._physics is not None
        self._physics.power(robot, on)

    def _publish_odometry(self, physics: Physics, now_s: float) -> None:
        at = messages.stamp(now_s)
        transforms = []
        for robot, body in self._bodies.items():
            body.wheels.update(*physics.wheels(robot), now_s)
            body.odom.publish(messages.odometry(robot, at, body.wheels))
            transforms.append(messages.transform(robot, at, body.wheels))
            if self._localization is not None:
                correction = self._localization.localize(
                    robot, now_s, true=physics.pose(robot), wheels=body.wheels.pose
                )
                if correction is not None:
                    transforms.append(correction)
        self._transforms.publish(TFMessage(transforms=transforms))

    def _publish_scans(self, physics: Physics, now_s: float) -> None:
        """Compute and publish the scans that have a subscriber."""
        at = messages.stamp(now_s)
        period_s = 1.0 / cast(float, self._settings.values['scan_rate'])
        for robot, body in self._bodies.items():
            if body.scan.get_subscription_count():
                body.scan.publish(messages.scan(robot, at, physics.scan(robot), period_s))

    def _publish_images(self, physics: Physics, now_s: float) -> None:
        """Publish each camera's info, and render the images that have a subscriber."""
        at = messages.stamp(now_s)
        for robot, body in self._bodies.items():
            # The colour and depth images share one camera pose and lens.
            info = messages.camera_info(robot, at, physics.picture_size, physics.focal_px)
            for publisher in body.camera_infos:
                publisher.publish(info)
            if body.image.get_subscription_count():
                body.image.publish(messages.image(robot, at, physics.look(robot)))
            if body.depth.get_subscription_count():
                body.depth.publish(messages.depth_image(robot, at, physics.depth(robot)))

    def _on_failure(self, error: Exception) -> None:
        self.get_logger().fatal(''.join(traceback.format_exception(error)))
        if self.executor is not None:
            self.executor.create_task(self.give_up, f'the world has ended: {error}')


def main(arguments: Sequence[str] | None = None) -> int:
    """Run sim_node and return the exit code."""
    return node_main(SimNode, 'sim_node', __doc__, PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
