"""Runs the swarm of this directory, and the camera of robot_1."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
import shutil
import threading

from geometry_msgs.msg import Quaternion, TransformStamped, Vector3
import numpy as np
import pytest
from rclpy.qos import qos_profile_sensor_data
from sensor_msgs.msg import CameraInfo
from std_msgs.msg import Header
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import linear_model
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.smoke_swarms import ready_swarm
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection3D, Detection3DArray, ObjectHypothesisWithPose

FRAME_PERIOD_S = 0.1


@pytest.fixture(scope='package', autouse=True)
def swarm(tmp_path_factory: pytest.TempPathFactory, repository: Path) -> Iterator[RobotProcesses]:
    """The two robots. Their model multiplies its input by the identity matrix."""
    directory = tmp_path_factory.mktemp('warehouse')
    shutil.copytree(repository / 'worlds' / 'two_rooms', directory / 'floor')
    linear_model(directory / 'signs.onnx', [1, 2], np.eye(2, dtype=np.float32))
    with ready_swarm(directory, Path(__file__).with_name('swarm.yaml').read_text()) as robots:
        yield robots


def transforms() -> list[TransformStamped]:
    """Return the pose of a robot at (2.5, 4.0) that faces east, and that of its camera."""
    base = TransformStamped(child_frame_id='base_link')
    base.header.frame_id = 'map'
    base.transform.translation = Vector3(x=2.5, y=4.0)
    camera = TransformStamped(child_frame_id='optical')
    camera.header.frame_id = 'base_link'
    camera.transform.translation = Vector3(z=0.3)
    camera.transform.rotation = Quaternion(x=-0.5, y=0.5, z=-0.5, w=0.5)
    return [base, camera]


def camera_messages() -> dict[str, CameraInfo | Detection3DArray]:
    """Return the calibration of a camera, and its detection of a cup 2 m ahead, by topic."""
    info = CameraInfo(width=160, height=120, distortion_model='plumb_bob', d=[0.0] * 5)
    info.k = [100.0, 0.0, 80.0, 0.0, 100.0, 60.0, 0.0, 0.0, 1.0]
    cup = ObjectHypothesisWithPose()
    cup.hypothesis.class_id = 'cup'
    cup.hypothesis.score = 0.95
    cup.pose.pose.position.z = 2.0
    detections = Detection3DArray(detections=[Detection3D(results=[cup])])
    return {'camera_info': info, 'detections_3d': detections}


def publish_frames(probe: NodeProbe, finished: threading.Event, is_blind: bool) -> None:
    """Publish what a robot's localization and detector would, until `finished` is set."""
    tf = probe.publisher(TFMessage, 'tf')
    poses = transforms()
    messages = camera_messages()
    publishers = {
        topic: probe.publisher(type(message), topic, qos_profile_sensor_data)
        for topic, message in messages.items()
    }
    blind = probe.publisher(Header, 'blind_images')
    if is_blind:
        probe.wait_for_subscriber(blind)
    while not finished.wait(FRAME_PERIOD_S):
        stamp = probe.node.get_clock().now().to_msg()
        if is_blind:
            blind.publish(Header(stamp=stamp, frame_id='optical'))
        for pose in poses:
            pose.header.stamp = stamp
        tf.publish(TFMessage(transforms=poses))
        for topic, message in messages.items():
            message.header.frame_id = 'optical'
            message.header.stamp = stamp
            publishers[topic].publish(message)


@pytest.fixture
def is_blind() -> bool:
    """Whether the detector of robot_1 reports its images as blind."""
    return False


@pytest.fixture
def cup(is_blind: bool) -> Iterator[tuple[float, float]]:
    """The map position of a cup that robot_1 sees during the test."""
    finished = threading.Event()
    with NodeProbe('/robot_1') as probe:
        camera = threading.Thread(target=publish_frames, args=(probe, finished, is_blind))
        camera.start()
        yield (4.5, 4.0)
        finished.set()
        camera.join()
