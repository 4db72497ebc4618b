"""Tracks the robots' detections without the swarm: each robot alone, and one central computer."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from functools import partial

from rclpy.node import Node
from rclpy.qos import QoSProfile
from sensor_msgs.msg import CameraInfo
from vision_msgs.msg import Detection3DArray

from swarm_consensus.core.ros.transform_topics import feed_transforms
from swarm_consensus.features.objects.node.convert import look_from_serialized
from swarm_consensus.features.objects.node.part import DETECTIONS, settings_from
from swarm_consensus.features.objects.perception.tracker import Tracks
from swarm_consensus.features.objects.perception.tracking import Tracking
from swarm_consensus.features.objects.settings import ObjectSettings
from swarm_consensus.inference.node.camera_topic import camera_taker
from swarm_consensus.inference.places.camera import Camera

CENTRE = ''


class Baselines:
    """
    Baselines for comparison with the swarm's map.

    :param node: node that uses simulated time.
    :param values: the robots' `consensus` settings, so that all trackers are configured
        identically.
    :ivar tracks: the latest tracks of each robot, and of CENTRE.
    """

    def __init__(self, node: Node, robots: Iterable[str], values: Mapping[str, object]) -> None:
        self._node = node
        self.tracks: dict[str, Tracks] = {}
        defaults = {each.name: each.default for each in ObjectSettings.parameters()}
        settings = settings_from({**defaults, **values})
        centre = Tracking(settings)
        self._trackers = {CENTRE: centre}
        feed_transforms(centre.transforms, self._subscribe, centre.problems, lambda _: self._step())
        on_camera = partial(camera_taker(self._on_camera, centre.problems), CameraInfo)
        for robot in robots:
            self._trackers[robot] = Tracking(settings)
            self._trackers[robot].transforms = centre.transforms
            on_detections = partial(self._on_detections, robot)
            self._subscribe(Detection3DArray, f'/{robot}/detections_3d', on_detections, DETECTIONS)
            self._subscribe(CameraInfo, f'/{robot}/camera/camera_info', on_camera, DETECTIONS)

    def _subscribe(
        self, kind: type, topic: str, callback: Callable[[bytes], None], qos: QoSProfile
    ) -> None:
        self._node.create_subscription(kind, topic, callback, qos, raw=True)

    def _on_camera(self, frame: str, camera: Camera) -> None:
        for tracker in self._trackers.values():
            tracker.know_camera(frame, *camera.angles)

    def _on_detections(self, robot: str, data: bytes) -> None:
        look = look_from_serialized(data)
        for name in (robot, CENTRE):
            self._trackers[name].add(look, self._node.get_clock().now().nanoseconds)

    def _step(self) -> None:
        now_ns = self._node.get_clock().now().nanoseconds
        for name, tracker in self._trackers.items():
            if known := tracker.step(now_ns):
                self.tracks[name] = known.tracks
