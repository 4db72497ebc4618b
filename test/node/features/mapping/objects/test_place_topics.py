"""Image boxes become `detections_3d` and then tracks, with real camera publishers."""

from __future__ import annotations

from array import array
from collections.abc import Iterator
import io
from pathlib import Path
import threading
from typing import Any

from builtin_interfaces.msg import Time
from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus
from geometry_msgs.msg import TransformStamped
import numpy as np
import PIL.Image
import pytest
from rclpy.parameter import Parameter
from rclpy.qos import DurabilityPolicy, QoSProfile, qos_profile_sensor_data
from sensor_msgs.msg import CameraInfo, CompressedImage, Image, LaserScan, PointCloud2, PointField
from swarm_testing.in_one_process import PartHost
from swarm_testing.node_probe import WAIT_S, NodeProbe
from swarm_testing.onnx_models import answering_model
from swarm_testing.seen_things import CAMERA, Thing, box_of, camera_at, cloud_of, depth_of, scan_of
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection3DArray

from swarm_consensus.core.base.geometry.rigid import quaternion
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.features.mapping.objects.node.part import ObjectPart
from swarm_consensus.inference.detection.detector import Detector
from swarm_consensus.inference.node.inference_node import InferenceNode
from swarm_consensus.inference.node.place_topics import PlaceTopics, settings_from
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS

DEFAULTS = {each.name: each.default for each in INFERENCE_PARAMETERS}
LATCHED = QoSProfile(depth=1, durability=DurabilityPolicy.TRANSIENT_LOCAL)
SENSOR_FRAME = 'robot_1/camera_optical'
VIEW = camera_at(0.35, 0.1)
BARREL = Thing(np.array([3.0, 0.4, 0.26]), np.array([0.19, 0.19, 0.26]), 0.0, True)
BOX = box_of(VIEW, BARREL)
LIDAR_HEIGHT = 0.2
COMPRESSED = 'camera/depth/image_raw/compressedDepth'


class Host(ManagedNode):
    """A node that hosts a detector's place topics, as inference_node does."""

    def __init__(self, probe: NodeProbe, **values: Any) -> None:
        super().__init__('detector', namespace='/robot_1', context=probe.context)
        self._given = DEFAULTS | {'topic': 'camera/image_raw'} | values
        self.places: PlaceTopics | None = None
        probe.add(self)
        self.start()

    def configure(self) -> None:
        self.places = PlaceTopics(self, 'robot_1', self._given)

    def release(self) -> None:
        if self.places is not None:
            self.places.destroy()
            self.places = None

    def detect(self, stamp: Time, *boxes: Any) -> None:
        """Pass boxes from another thread, as the model thread does."""
        places, count = self.places, len(boxes)
        assert places is not None
        found = np.array(boxes, np.float32).reshape(-1, 4)
        arguments = (
            stamp, SENSOR_FRAME, found, np.full(count, 0.5), np.zeros(count, np.intp), ('barrel',),
        )  # fmt: skip
        thread = threading.Thread(target=places.locate, args=arguments)
        thread.start()
        thread.join()


class Camera:
    """A depth camera on a robot at the origin of its map."""

    def __init__(self, probe: NodeProbe) -> None:
        self.probe = probe
        self.tf = probe.publisher(TFMessage, '/tf')
        self.depth = probe.publisher(Image, 'camera/depth/image_raw', qos_profile_sensor_data)
        self.scan = probe.publisher(LaserScan, 'scan', qos_profile_sensor_data)
        self.compressed = probe.publisher(CompressedImage, COMPRESSED)
        self.cloud = probe.publisher(PointCloud2, 'points')
        self.info = probe.publisher(CameraInfo, 'camera/camera_info')
        self.found: list[Any] = probe.collect(Detection3DArray, 'detections_3d')
        self.diagnostics: list[Any] = probe.collect(DiagnosticArray, '/diagnostics')
        mounts = []
        x, y, z, w = quaternion(VIEW.pose.rotation)
        for frame, height in ((SENSOR_FRAME, 0.35), ('robot_1/laser', LIDAR_HEIGHT)):
            mount = TransformStamped(child_frame_id=frame)
            mount.header.frame_id = 'robot_1/base_link'
            mount.transform.translation.z = height
            mounts.append(mount)
        turn = mounts[0].transform.rotation
        turn.x, turn.y, turn.z, turn.w = x, y, z, w
        self._static = probe.publisher(TFMessage, '/tf_static', LATCHED)
        self._static.publish(TFMessage(transforms=mounts))

    def take(self, depth_height: int = 480) -> Time:
        """Publish all sensor data for one image, and return its stamp."""
        stamp = self.probe.node.get_clock().now().to_msg()
        step = TransformStamped(child_frame_id='robot_1/base_link')
        step.header.frame_id, step.header.stamp = 'map', stamp
        self.tf.publish(TFMessage(transforms=[step]))
        info = CameraInfo(width=CAMERA.width, height=CAMERA.height, distortion_model='plumb_bob')
        info.k = [500.0, 0.0, 319.5, 0.0, 500.0, 239.5, 0.0, 0.0, 1.0]
        info.d = [-0.05, 0.01, 0.0, 0.0, 0.0]
        info.header.frame_id, info.header.stamp = SENSOR_FRAME, stamp
        self.info.publish(info)
        assert BOX is not None
        picture = (depth_of(VIEW, BARREL, BOX, 4.5)[:depth_height] * 1000).astype(np.uint16)
        depth = Image(height=depth_height, width=640, encoding='16UC1', step=1280)
        depth.data = array('B', picture.tobytes())
        depth.header = info.header
        self.depth.publish(depth)
        if self.compressed.get_subscription_count():
            png = io.BytesIO()
            PIL.Image.fromarray(picture[::2, ::2]).save(png, 'PNG')
            data, form = bytes(12) + png.getvalue(), '16UC1; compressedDepth png'
            self.compressed.publish(CompressedImage(header=info.header, format=form, data=data))
        if self.cloud.get_subscription_count():
            points = cloud_of(VIEW, BARREL, BOX, 4.5)[::4, ::4].astype('<f4')
            cloud = PointCloud2(header=info.header, height=120, width=160, point_step=12)
            cloud.fields = [
                PointField(name=name, offset=4 * n, datatype=PointField.FLOAT32, count=1)
                for n, name in enumerate('xyz')
            ]
            cloud.row_step, cloud.data = 12 * 160, array('B', points.tobytes())
            self.cloud.publish(cloud)
        ranges, first, angle = scan_of(BARREL, LIDAR_HEIGHT, 4.5)
        scan = LaserScan(
            angle_min=first, angle_max=-first, angle_increment=angle, range_min=0.1, range_max=9.0
        )
        scan.ranges = array('f', ranges.astype(np.float32).tobytes())
        scan.header.frame_id, scan.header.stamp = 'robot_1/laser', stamp
        self.scan.publish(scan)
        return stamp


@pytest.fixture
def probe(ros_environment: dict[str, str]) -> Iterator[NodeProbe]:
    with NodeProbe('/robot_1') as it:
        yield it


@pytest.mark.parametrize(
    ('way', 'topic'), [('depth', ''), ('depth', COMPRESSED), ('scan', ''), ('cloud', '')]
)
def test_detection_is_tracked_at_its_true_position(probe: NodeProbe, way: str, topic: str) -> None:
    host, camera = Host(probe, places=way, places_topic=topic), Camera(probe)
    tracker = PartHost(probe, ObjectPart, tracks=True)
    tracks: list[Any] = probe.collect(Detection3DArray, 'tracks')

    def seen() -> Any:
        host.detect(camera.take(), BOX)
        probe.turn(0.1)
        return tracks and tracks[-1].detections

    (barrel,) = probe.wait_for(seen)
    at = barrel.bbox.center.position
    assert np.allclose([at.x, at.y, at.z], BARREL.centre, atol=0.12)
    assert barrel.results[0].hypothesis.class_id == 'barrel'
    assert barrel.bbox.size.z == pytest.approx(0.52, rel=0.1)
    assert tracks[-1].header.frame_id == 'map'
    assert camera.found[-1].header.frame_id == SENSOR_FRAME
    for node in (host, tracker):
        node.end()


def detector(probe: NodeProbe, tmp_path: Path) -> InferenceNode:
    """Return an active inference_node whose model always finds the barrel."""
    assert BOX is not None
    model = answering_model(
        tmp_path / 'm.onnx',
        [1, 3, 480, 640],
        {'output0': np.array([[(*BOX, 0.9, 0)]], np.float32)},
        {'names': "{0: 'barrel'}", 'end2end': 'True'},
    )
    values = {'task': 'detection', 'model': str(model), 'topic': 'camera/image', 'places': 'depth'}
    values['blind_camera'] = 'ignore'  # the tests send black images
    node = InferenceNode(
        namespace='/robot_1',
        context=probe.context,
        parameter_overrides=[Parameter(name, value=value) for name, value in values.items()],
    )
    probe.add(node)
    node.start()
    return node


def black_image() -> Image:
    picture = Image(height=480, width=640, encoding='rgb8', step=1920)
    picture.data = array('B', bytes(1920 * 480))
    picture.header.frame_id = SENSOR_FRAME
    return picture


def test_inference_node_publishes_3d_positions_of_detections(
    probe: NodeProbe, tmp_path: Path
) -> None:
    node, picture = detector(probe, tmp_path), black_image()
    camera, pictures = Camera(probe), probe.publisher(Image, 'camera/image')

    def seen() -> Any:
        picture.header.stamp = camera.take()
        pictures.publish(picture)
        probe.turn(0.2)
        return camera.found and camera.found[-1].detections

    (barrel,) = probe.wait_for(seen)
    at = barrel.results[0].pose.pose.position
    truth = VIEW.pose.inverse().apply(BARREL.centre)
    assert np.allclose([at.x, at.y, at.z], truth, atol=0.12)
    node.end()


def test_depth_image_is_buffered_during_inference(
    probe: NodeProbe, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr('swarm_consensus.inference.places.locating.KEPT_MAX', 4)
    node, picture = detector(probe, tmp_path), black_image()
    camera, pictures = Camera(probe), probe.publisher(Image, 'camera/image')

    def seen() -> Any:
        picture.header.stamp = camera.take()
        pictures.publish(picture)
        probe.turn(0.2)
        return camera.found and camera.found[-1].header.stamp == picture.header.stamp

    probe.wait_for(seen)
    running, finish, run = threading.Event(), threading.Event(), Detector.run

    def slow(model: Detector) -> Any:
        running.set()
        finish.wait(WAIT_S)
        return run(model)

    monkeypatch.setattr(Detector, 'run', slow)
    picture.header.stamp = camera.take()
    pictures.publish(picture)
    probe.wait_for(running.is_set)
    for _ in range(10):
        probe.turn(0.1)
        camera.take()
    finish.set()
    probe.wait_for(lambda: camera.found[-1].header.stamp == picture.header.stamp)
    assert camera.found[-1].detections
    node.end()


def test_missing_data_is_reported_with_its_resolved_topic(probe: NodeProbe) -> None:
    host = Host(probe, places='cloud', places_topic='lidar/points', places_wait=0.1)
    statuses: list[Any] = probe.collect(DiagnosticArray, '/diagnostics')

    def reports(text: str) -> bool:
        probe.turn(0.1)
        return any(text in each.status[0].message for each in statuses)

    probe.wait_for(
        lambda: reports('nothing came on /robot_1/camera/camera_info, /robot_1/lidar/points')
    )
    host.detect(Time(sec=5), BOX)
    probe.wait_for(lambda: reports(f'of {SENSOR_FRAME} came on /robot_1/camera/camera_info'))
    camera = Camera(probe)

    def lacks_cloud() -> bool:
        host.detect(camera.take(), BOX)
        return reports('no point cloud of the time of the image came on /robot_1/lidar/points')

    probe.wait_for(lacks_cloud)
    host.end()


def test_assumed_ground_plane_raises_a_warning(probe: NodeProbe) -> None:
    host, camera = Host(probe, places='ground'), Camera(probe)

    def warning() -> Any:
        host.detect(camera.take(), BOX)
        probe.turn(0.1)
        status = camera.diagnostics and camera.diagnostics[-1].status[0]
        return status and 'the floor is assumed' in status.message and status

    assert probe.wait_for(warning).level == DiagnosticStatus.WARN
    assert camera.found[-1].detections
    host.end()


def test_depth_topic_without_a_publisher_is_reported(probe: NodeProbe) -> None:
    camera = Camera(probe)
    host = Host(probe, places='depth', places_wait=0.1, places_topic='other/depth')

    def findings() -> Any:
        host.detect(camera.take(), BOX)
        probe.turn(0.1)
        values = camera.diagnostics[-1].status[0].values if camera.diagnostics else ()
        return [each.value for each in values if 'topic-no-publisher' in each.value]

    assert '/robot_1/other/depth: has no publisher; the most similar' in probe.wait_for(findings)[0]
    host.end()


def test_detection_without_a_3d_position_is_reported_with_a_reason(probe: NodeProbe) -> None:
    host, camera = Host(probe, places='depth', places_wait=0.1), Camera(probe)

    def complaint() -> Any:
        host.detect(camera.take(depth_height=240), BOX)
        probe.turn(0.1)
        status = camera.diagnostics and camera.diagnostics[-1].status[0]
        return status and '640 x 240 pixels' in status.message and status

    status = probe.wait_for(complaint)
    assert status.level == DiagnosticStatus.ERROR and status.name == 'robot_1/detector: places'
    assert not camera.found
    host.end()


def test_detection_during_node_cleanup_raises_no_error(probe: NodeProbe) -> None:
    host = Host(probe, places='ground')
    host.detect(Time(sec=5), BOX)
    host.end()
    probe.turn(0.1)


@pytest.mark.parametrize('heights', [[], ['person'], ['person=tall'], ['=1.7'], ['person=-1']])
def test_invalid_object_heights_are_rejected(heights: list[str]) -> None:
    with pytest.raises(ValueError, match=r'person=1\.7'):
        settings_from(DEFAULTS | {'places': 'size', 'places_heights': heights})
