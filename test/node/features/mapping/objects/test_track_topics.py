"""Tracking with real publishers: a driver's detections go in, and tracks come out."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus
from geometry_msgs.msg import PoseWithCovarianceStamped, TransformStamped
import numpy as np
import pytest
from rclpy.qos import DurabilityPolicy, QoSProfile, qos_profile_sensor_data
from sensor_msgs.msg import CameraInfo
from swarm_testing.in_one_process import PartHost
from swarm_testing.node_probe import NodeProbe
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection3D, Detection3DArray, ObjectHypothesisWithPose

from swarm_consensus.core.ros.node.consensus_validation import enabled_parts
from swarm_consensus.features.mapping.objects.node.part import ObjectPart

LATCHED = QoSProfile(depth=1, durability=DurabilityPolicy.TRANSIENT_LOCAL)
CAMERA = 'robot_1/camera_optical'


def step(parent: str, child: str, x: float, *, optical: bool = False) -> TransformStamped:
    message = TransformStamped(child_frame_id=child)
    message.header.frame_id = parent
    message.transform.translation.x = x
    if optical:
        turn = message.transform.rotation
        turn.x, turn.y, turn.z, turn.w = -0.5, 0.5, -0.5, 0.5
    return message


class Driver:
    """A camera with its own detector, on a robot at x = 1 m in its map."""

    def __init__(self, probe: NodeProbe, tf: str = '/tf') -> None:
        self.probe = probe
        self.tf = probe.publisher(TFMessage, tf)
        self.tf_static = probe.publisher(TFMessage, f'{tf}_static', LATCHED)
        self.info = probe.publisher(CameraInfo, 'camera/camera_info', qos_profile_sensor_data)
        self.detections = probe.publisher(
            Detection3DArray, 'detections_3d', qos_profile_sensor_data
        )
        self.tracks: list[Any] = probe.collect(Detection3DArray, 'tracks')
        self.diagnostics: list[Any] = probe.collect(DiagnosticArray, '/diagnostics')
        self.tf_static.publish(
            TFMessage(transforms=[step('robot_1/base_link', CAMERA, 0.0, optical=True)])
        )
        for publisher in (self.tf, self.tf_static, self.detections):
            probe.wait_for_subscriber(publisher)

    def move(self) -> None:
        steps = [step('map', 'robot_1/odom', 1.0), step('robot_1/odom', 'robot_1/base_link', 0.0)]
        for each in steps:
            each.header.stamp = self.probe.node.get_clock().now().to_msg()
        self.tf.publish(TFMessage(transforms=steps))

    def see(self, *ahead_m: float, frame: str = CAMERA) -> None:
        """Publish detections at the given distances, and only then the robot's pose."""
        info = CameraInfo(width=640, height=480)
        info.k = [500.0, 0.0, 320.0, 0.0, 500.0, 240.0, 0.0, 0.0, 1.0]
        info.header.frame_id = frame
        self.info.publish(info)
        message = Detection3DArray()
        message.header.stamp = self.probe.node.get_clock().now().to_msg()
        message.header.frame_id = frame
        for metres in ahead_m:
            found = ObjectHypothesisWithPose()
            found.hypothesis.class_id, found.hypothesis.score = 'cup', 0.9
            found.pose.pose.position.z = metres
            message.detections.append(Detection3D(results=[found]))
        self.detections.publish(message)
        self.probe.turn(0.05)
        self.move()
        self.probe.turn(0.05)

    def see_until(self, *ahead_m: float, things: int) -> Any:
        """Publish until `things` objects are tracked, and return the tracks message."""

        def seen() -> Any:
            self.see(*ahead_m)
            return self.tracks and len(self.tracks[-1].detections) == things and self.tracks[-1]

        return self.probe.wait_for(seen)


@pytest.fixture
def probe(ros_environment: dict[str, str]) -> Iterator[NodeProbe]:
    with NodeProbe('/robot_1') as it:
        yield it


def test_detection_is_tracked_in_the_map_frame_until_it_disappears(probe: NodeProbe) -> None:
    host = PartHost(probe, ObjectPart, tracks=True, tracks_camera_info=['camera/camera_info'])
    driver = Driver(probe)
    driver.move()
    found = driver.see_until(2.0, 3.0, things=2)
    assert found.header.frame_id == 'map'
    near, far = sorted(found.detections, key=lambda each: each.bbox.center.position.x)
    assert near.bbox.center.position.x == pytest.approx(3.0, abs=1e-3)
    assert far.results[0].hypothesis.class_id == 'cup'
    assert far.results[0].pose.pose.position == far.bbox.center.position
    # Remove one object. The tracker notices, because camera_info gives the field of view.
    (left,) = driver.see_until(3.0, things=1).detections
    assert left.id == far.id != near.id
    host.end()


def values(driver: Driver) -> dict[str, str]:
    if not driver.diagnostics:
        return {}
    return {pair.key: pair.value for pair in driver.diagnostics[-1].status[0].values}


def test_consensus_node_publishes_tracks_in_its_namespace(
    processes: ProcessGroup, probe: NodeProbe
) -> None:
    RobotProcesses(processes, 1, {'tracks': True}).start_all()
    (cup,) = Driver(probe).see_until(2.0, things=1).detections
    assert cup.results[0].hypothesis.class_id == 'cup'


def test_robot_pose_uncertainty_propagates_to_track_covariance(probe: NodeProbe) -> None:
    host = PartHost(probe, ObjectPart, tracks=True, tracks_frame='map')
    driver = Driver(probe)
    pose = PoseWithCovarianceStamped()
    pose.header.frame_id = 'map'
    pose.pose.covariance = np.diag([1.0, 0.0, 0.0, 0.0, 0.0, 0.0]).ravel()
    # The pose is latched, because AMCL publishes it only once for a stationary robot.
    probe.publisher(PoseWithCovarianceStamped, 'amcl_pose', LATCHED).publish(pose)
    probe.wait_for(lambda: values(driver).get('own pose') == 'amcl_pose')
    (found,) = driver.see_until(2.0, things=1).detections
    covariance = found.results[0].pose.covariance.reshape(6, 6)
    x, y, _ = np.sqrt(np.diagonal(covariance)[:3])
    assert x > 0.5 and y < 0.1
    host.end()


def test_unusable_detections_are_reported_with_a_reason(probe: NodeProbe) -> None:
    host = PartHost(probe, ObjectPart, tracks=True, tracks_wait=0.1)
    driver = Driver(probe)
    driver.see_until(2.0, things=1)

    def complaint() -> Any:
        driver.see(2.0, frame='nowhere')
        status = driver.diagnostics and driver.diagnostics[-1].status[0]
        return status and status.level == DiagnosticStatus.ERROR and status

    status = probe.wait_for(complaint)
    assert status.name == 'robot_1/host: tracks'
    assert 'no transform was received for nowhere' in status.message
    assert int(values(driver)['not used: no_transform'].partition(';')[0]) >= 1
    host.end()


def another_robot(probe: NodeProbe) -> None:
    """Publish a robot with the same frame names on /tf, 5 m from the first."""
    tf = probe.publisher(TFMessage, '/tf')
    probe.wait_for_subscriber(tf)

    def publish() -> None:
        steps = [step('map', 'robot_1/odom', 1.0), step('robot_1/odom', 'robot_1/base_link', 5.0)]
        for each in steps:
            each.header.stamp = probe.node.get_clock().now().to_msg()
        tf.publish(TFMessage(transforms=steps))

    probe.node.create_timer(0.04, publish)


def test_conflicting_tf_frames_of_two_robots_are_reported_as_an_error(probe: NodeProbe) -> None:
    host, driver = PartHost(probe, ObjectPart, tracks=True), Driver(probe)
    another_robot(probe)

    def error() -> Any:
        driver.see(2.0)
        status = driver.diagnostics and driver.diagnostics[-1].status[0]
        is_error = status and status.level == DiagnosticStatus.ERROR
        return is_error and 'contradict' in status.message and status.message

    assert 'robot_1/odom -> robot_1/base_link jumps back and forth by 5.00' in probe.wait_for(error)
    host.end()


def test_the_transforms_in_the_namespace_of_the_robot_take_precedence(probe: NodeProbe) -> None:
    host, driver = PartHost(probe, ObjectPart, tracks=True), Driver(probe, 'tf')
    another_robot(probe)
    probe.wait_for(lambda: driver.move() or values(driver).get('transforms') == '/robot_1/tf')
    assert values(driver)['nothing came on'] == '/robot_1/detections_3d'
    assert values(driver)['own pose'].endswith('came on /robot_1/amcl_pose')
    for _ in range(5):
        driver.see(2.0)
    (cup,) = driver.see_until(2.0, things=1).detections
    assert cup.bbox.center.position.x == pytest.approx(3.0, abs=1e-3)
    host.end()


def test_disabled_tracking_creates_no_publisher_or_tf_subscription(probe: NodeProbe) -> None:
    def part(context):
        names = [manifest.name for manifest, _ in enabled_parts(context.values)]
        return ObjectPart(context) if 'objects' in names else _Nothing()

    host = PartHost(probe, part)
    assert not host.count_subscribers('/tf') and not host.count_publishers('/robot_1/tracks')
    host.end()


class _Nothing:
    """No-op placeholder for a part."""

    def begin(self, driver: object) -> None:
        """Do nothing."""

    def end(self) -> None:
        """Do nothing."""

    def destroy(self) -> None:
        """Do nothing."""
