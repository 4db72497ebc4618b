"""
gazebo_node: gives robots in Gazebo the clock, localization, radio and navigator of sim_node.

It uses only ROS topics, so it works behind ros_gz_bridge and behind gazebo_bridge. Start it with
`swarm sim FILE --gazebo` or gazebo.launch.py, which write the files that it reads.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
import math
from pathlib import Path
import sys
from typing import Any

from geometry_msgs.msg import TransformStamped
from nav_msgs.msg import Odometry
from rclpy.qos import qos_profile_sensor_data
from rosgraph_msgs.msg import Clock
from sensor_msgs.msg import LaserScan
from std_msgs.msg import Bool, String
from tf2_msgs.msg import TFMessage

from swarm_consensus.core.base.geometry.rigid import Transform, quaternion, quaternion_yaw
from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.core.ros.managed import StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.ros.transform_topics import MOVING, steps_from_serialized
from swarm_consensus.inference.node.range_messages import (
    header_from_serialized,
    scan_from_serialized,
)
from swarm_consensus.simulation.gazebo import robot_model, sdf
from swarm_consensus.simulation.gazebo.bodies import GazeboBodies
from swarm_consensus.simulation.gazebo.bridge_config import MOTOR_POWER, RAW_CLOCK
from swarm_consensus.simulation.manifest import GAZEBO_NODE
from swarm_consensus.simulation.node import messages
from swarm_consensus.simulation.node.parameters import SIMULATION_PARAMETERS, SimulationSettings
from swarm_consensus.simulation.node.settings import (
    ARENA_FILE,
    check_localization,
    namespaces_from,
    read_arena,
)
from swarm_consensus.simulation.node.world import Timer
from swarm_consensus.simulation.node.world_node import CLOCK_QOS, REPORT_S, TF_STATIC_QOS, WorldNode

PARAMETERS = (
    *(replace(each, tunable=False) for each in SIMULATION_PARAMETERS),
    Parameter('directory', '', "Directory with the floor plan and robots' models.", required=True),
)
# A problem is logged once it has lasted for this many reports; Gazebo takes a few seconds to start.
REPORTS_BEFORE_LOG = 15


class GazeboNode(WorldNode):
    """Node that provides the world's services from the bridge's topics."""

    def __init__(self) -> None:
        super().__init__(GAZEBO_NODE)
        self._settings = NodeParameters(self)
        self._now_s = self._reported_s = 0.0
        self._bad_reports = 0
        self._bodies = GazeboBodies()
        self._motors: dict[str, Any] = {}

    def configure(self) -> None:
        """Read the world's files and create the entities."""
        values = self._settings.declare(PARAMETERS)
        directory = Path(str(values['directory']))
        given = SimulationSettings.from_values(values)
        try:
            check_localization(given)
            namespaces = namespaces_from(values)
            arena = read_arena(directory / ARENA_FILE)
            files = {robot: sdf.read(directory / f'{robot}.sdf') for robot in namespaces}
        except (OSError, ValueError) as error:
            raise StartError(str(error)) from None
        self._create_services(given, arena, namespaces)
        self._has_amcl = given.localization == 'amcl'
        self._places = {robot: start[:2] for robot, start in arena.starts.items()}
        self._odom_frames = {messages.frame(robot, messages.ODOM): robot for robot in namespaces}
        self._tick = Timer(given.clock_rate)
        self._sensors: dict[str, Transform] = {}
        static = TFMessage()
        self._latched: list[tuple[Any, object]] = [(self._mounts, static)]
        qos = qos_profile_sensor_data
        for robot, namespace in namespaces.items():
            model = sdf.only(files[robot], 'model')
            for parent, child, pose in robot_model.mounts(model):
                static.transforms.append(_static(parent, child, pose))
                self._sensors[child] = self._sensors.get(parent, sdf.transform()).after(pose)
            publisher = self._publisher(String, f'{namespace}/robot_description', TF_STATIC_QOS)
            self._latched.append((publisher, String(data=robot_model.description(model))))
            truth = f'{namespace}/{robot_model.GROUND_TRUTH}'
            self._subscribe(Odometry, truth, partial(self._on_truth, robot), qos)
            if self._batteries is not None:
                self._motors[robot] = self._publisher(Bool, f'{namespace}/{MOTOR_POWER}', 1)
            if self._navigation or self._has_amcl:
                on_scan = partial(self._on_scan, robot)
                self._subscribe(LaserScan, f'{namespace}/scan', on_scan, qos, raw=True)
        if self._map_frame:
            self._subscribe(TFMessage, '/tf', self._on_transforms, MOVING, raw=True)
        self._subscribe(Clock, RAW_CLOCK, self._on_clock, CLOCK_QOS)
        self._entities.callback(self.destroy_timer, self.create_timer(REPORT_S, self._on_report))

    def activate(self) -> None:
        """Publish the static frames."""
        for publisher, message in self._latched:
            publisher.publish(message)
        self._unbraked = set(self._navigation)

    def deactivate(self) -> None:
        """Stop the robots: Gazebo keeps running, and its drives hold the last command."""
        for navigation in self._navigation.values():
            navigation.brake()

    def _on_clock(self, message: Clock) -> None:
        before_s, self._now_s = self._now_s, _seconds(message.clock)
        if self._now_s < before_s:
            self.get_logger().warning(
                f'the world was reset at {before_s:.1f} s: the robots are back at their start '
                'poses, and keep their tasks and maps'
            )
            self._bodies = GazeboBodies()
            if self._localization is not None:
                self._localization.restart()
            for navigation in self._navigation.values():
                navigation.replan()
        if self._is_active and self._tick.due(self._now_s):
            self._advance(self._bodies, self._places.__getitem__, self._now_s)
            self._localize()
            # A crashed predecessor of this node may have left the robots driving.
            self._unbraked = {r for r in self._unbraked if not self._navigation[r].brake()}

    def _power(self, robot: str, on: bool) -> None:
        # The message is repeated because the bridge may restart, and a reset enables the drive.
        self._motors[robot].publish(Bool(data=on))

    def _on_truth(self, robot: str, message: Odometry) -> None:
        place, turn = message.pose.pose.position, message.pose.pose.orientation
        pose = place.x, place.y, quaternion_yaw(turn.x, turn.y, turn.z, turn.w)
        self._places[robot] = pose[:2]
        self._bodies.add_truth(robot, _seconds(message.header.stamp), pose)

    def _on_transforms(self, data: bytes) -> None:
        try:
            steps = steps_from_serialized(data)
        except PerceptionError as error:
            self.get_logger().warning(str(error), throttle_duration_sec=10.0)
            return
        for step in steps:
            robot = self._odom_frames.get(step.parent)
            if robot and math.isfinite(sum(step.translation) + sum(step.rotation)):
                pose = step.translation[0], step.translation[1], quaternion_yaw(*step.rotation)
                self._bodies.add_odometry(robot, step.stamp_ns / 1e9, pose)

    def _on_scan(self, robot: str, data: bytes) -> None:
        try:
            stamp_ns, frame = header_from_serialized(data)
            points = scan_from_serialized(data)
        except PerceptionError as error:
            self.get_logger().warning(f'scan of {robot}: {error}', throttle_duration_sec=10.0)
            return
        if frame in self._sensors:
            points = self._sensors[frame].apply(points)
        self._bodies.add_scan(robot, stamp_ns / 1e9, points)
        if self._localization is not None:
            self._localization.note_scan(robot)

    def _localize(self) -> None:
        """Publish map -> odom, so that map -> base_link is the true pose, or AMCL's estimate."""
        if self._localization is None:
            return
        transforms = []
        for robot in self._places:
            if pair := self._bodies.take_pair(robot):
                time_s, true, wheels = pair
                correction = self._localization.localize(robot, time_s, true=true, wheels=wheels)
                if correction is not None:
                    transforms.append(correction)
        if transforms:
            self._transforms.publish(TFMessage(transforms=transforms))

    def _on_report(self) -> None:
        problem = self._problem()
        self._reported_s = self._now_s
        self._bad_reports = self._bad_reports + 1 if problem else 0
        if self._bad_reports == REPORTS_BEFORE_LOG:
            self.get_logger().warning(problem)
        self._report(self._now_s, problem)

    def _problem(self) -> str:
        if self._now_s == self._reported_s:
            return f'{RAW_CLOCK} does not advance: Gazebo is starting, paused or unreachable'
        for robot in self._places:
            if not self._bodies.has_pose(robot, self._now_s):
                return f'Gazebo reports no pose of {robot}: its model was removed or did not load'
            if self._bodies.is_current(robot, self._now_s):
                continue
            if self._has_amcl:
                return f'no scan of {robot} arrives, so the model of AMCL cannot localize it'
            if self._navigation:
                return f'no scan of {robot} arrives, so the navigator cannot drive it'
        return ''


def _seconds(stamp: Any) -> float:
    return float(stamp.sec + stamp.nanosec / 1e9)


def _static(parent: str, child: str, pose: Transform) -> TransformStamped:
    message = TransformStamped(child_frame_id=child)
    message.header.frame_id = parent
    place, turn = message.transform.translation, message.transform.rotation
    place.x, place.y, place.z = pose.translation.tolist()
    turn.x, turn.y, turn.z, turn.w = quaternion(pose.rotation)
    return message


def main(arguments: Sequence[str] | None = None) -> int:
    """Run gazebo_node and return the exit code."""
    return node_main(GazeboNode, GAZEBO_NODE, __doc__, PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
