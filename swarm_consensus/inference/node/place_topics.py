"""
3D positions of detected objects: from image boxes to `detections_3d`.

inference_node creates a `PlaceTopics` if its `places` parameter is set, and passes it the
detections from the model thread. Everything else runs in the executor.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from builtin_interfaces.msg import Time
from diagnostic_msgs.msg import DiagnosticArray
import numpy as np
from numpy.typing import NDArray
from rclpy.callback_groups import MutuallyExclusiveCallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.qos import QoSProfile, ReliabilityPolicy
from rclpy.qos_overriding_options import QoSOverridingOptions
from sensor_msgs.msg import CameraInfo, CompressedImage, Image, LaserScan, PointCloud2
from vision_msgs.msg import Detection3DArray

from swarm_consensus.core.base.geometry.rigid import quaternion
from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.matched_subscription import MatchedSubscription
from swarm_consensus.core.ros.ordered_tasks import OrderedTasks
from swarm_consensus.core.ros.transform_topics import feed_transforms
from swarm_consensus.inference.image_topics import (
    PICTURES,
    camera_info_topic,
    is_rectified,
    places_topic,
)
from swarm_consensus.inference.node.camera.topic import camera_info_callback
from swarm_consensus.inference.node.detection_messages import DetectedObjects, objects_to_serialized
from swarm_consensus.inference.node.perception_diagnostics import PerceptionDiagnostics
from swarm_consensus.inference.node.range_messages import (
    cloud_from_serialized,
    compressed_depth_from_serialized,
    depth_from_serialized,
    header_from_serialized,
    scan_from_serialized,
)
from swarm_consensus.inference.node.validation import heights_from
from swarm_consensus.inference.places.locating import (
    ImageBoxes,
    LocatedBoxes,
    LocatingSettings,
    Measured,
    ObjectLocator,
    RangeSource,
)
from swarm_consensus.inference.places.places import Noise

DETECTIONS = QoSProfile(depth=10, reliability=ReliabilityPolicy.RELIABLE)
DIAGNOSTICS_DEPTH = 10
DEPTH = 2  # queue depth for measurements
PERIOD_S = 1.0
# Accepted message types and their readers, by locating method.
READERS: dict[RangeSource, dict[type, Callable[[bytes], Any]]] = {
    RangeSource.DEPTH: {
        Image: depth_from_serialized,
        CompressedImage: compressed_depth_from_serialized,
    },
    RangeSource.SCAN: {LaserScan: scan_from_serialized},
    RangeSource.CLOUD: {PointCloud2: cloud_from_serialized},
}


def settings_from(values: Mapping[str, Any]) -> LocatingSettings:
    """Return the settings for places, from validated parameters."""
    return LocatingSettings(
        way=RangeSource(values['places']),
        frame=values['places_frame'],
        ground_z=values['places_ground'],
        heights=heights_from(values),
        rounded=frozenset(values['places_round']),
        noise=Noise(
            depth=values['places_depth_deviation'], camera_turn=values['places_camera_deviation']
        ),
        wait_s=values['places_wait'],
    )


class PlaceTopics:
    """
    Publishes `detections_3d`.

    :param values: parameters of the node, by name.
    """

    def __init__(self, node: ManagedNode, robot: str, values: Mapping[str, Any]) -> None:
        topic = places_topic(values)
        camera_topic = camera_info_topic(values)
        settings = replace(
            settings_from(values),
            topic=topic and node.resolve_topic_name(topic),
            camera_topic=node.resolve_topic_name(camera_topic),
        )
        self._readers = READERS.get(settings.way, {})
        picture = values['topic'] or PICTURES[values['input']]
        self._node = node
        self._locating = ObjectLocator(settings)
        self._destroyed = False
        self._tasks = OrderedTasks()
        # Problems with transforms and calibrations, as opposed to detections.
        self._problems = Problems()
        self._group = MutuallyExclusiveCallbackGroup()
        self._subscriptions: list[Any] = []
        self._matched: list[MatchedSubscription] = []
        self._publisher = node.create_lifecycle_publisher(
            Detection3DArray,
            'detections_3d',
            DETECTIONS,
            qos_overriding_options=QoSOverridingOptions.with_default_policies(),
        )
        self._diagnostics_publisher = node.create_lifecycle_publisher(
            DiagnosticArray, '/diagnostics', DIAGNOSTICS_DEPTH
        )
        locating = self._locating
        self._diagnostics = PerceptionDiagnostics(
            node,
            robot,
            subject='places',
            detections=locating.problems,
            others=self._problems,
            unseen=locating.unseen,
        )
        self._transform_feed = feed_transforms(
            locating.transforms,
            self._subscribe,
            self._problems,
            self._on_transforms,
            resolve=node.resolve_topic_name,
        )
        self._subscribe_matching(
            camera_topic,
            (CameraInfo,),
            camera_info_callback(self._on_camera, self._problems, is_rectified(picture)),
        )
        if self._readers:
            self._subscribe_matching(topic, tuple(self._readers), self._on_measurement)
        self._timer = node.create_timer(
            PERIOD_S,
            self._on_timer,
            callback_group=self._group,
            clock=Clock(clock_type=ClockType.STEADY_TIME),
        )

    def destroy(self) -> None:
        """Destroy the entities."""
        self._destroyed = True
        self._node.destroy_timer(self._timer)
        for matched in self._matched:
            matched.destroy()
        for subscription in self._subscriptions:
            self._node.destroy_subscription(subscription)
        self._node.destroy_lifecycle_publisher(self._publisher)
        self._node.destroy_lifecycle_publisher(self._diagnostics_publisher)

    def retain_data_for_image(self, frame_id: str, stamp_ns: int) -> None:
        """Retain the data for the image that the model is starting on; thread-safe."""
        self._run_in_executor(lambda: self._locating.retain_data_for_image(frame_id, stamp_ns))

    def locate(
        self,
        stamp: Time,
        frame_id: str,
        boxes: NDArray[Any],
        scores: NDArray[Any],
        classes: NDArray[Any],
        labels: Sequence[str],
    ) -> None:
        """
        Queue the detections of one image for locating; thread-safe.

        :param frame_id: camera frame.
        :param boxes: left, top, right and bottom in image pixels, [n, 4].
        :param scores: 0 to 1, [n].
        :param classes: label index of each box, [n].
        """
        image_boxes = ImageBoxes(
            frame_id,
            stamp.sec * 1_000_000_000 + stamp.nanosec,
            np.array(boxes, np.float64).reshape(-1, 4),
            scores.tolist(),
            [labels[number] for number in classes.tolist()],
        )

        def add() -> None:
            self._locating.add(image_boxes, self._node.get_clock().now().nanoseconds)
            self._publish_located_objects()

        self._run_in_executor(add)

    def _run_in_executor(self, work: Callable[[], None]) -> None:
        def run() -> None:
            # The node may have been cleaned up since the model handed this over.
            if not self._destroyed:
                work()

        executor = self._node.executor
        if executor is not None:
            self._tasks.create(executor, run)

    # -- in the executor --------------------------------------------------------------------------

    def _subscribe(
        self, kind: type, topic: str, callback: Callable[[bytes], None], qos: QoSProfile
    ) -> None:
        self._subscriptions.append(
            self._node.create_subscription(
                kind, topic, callback, qos, callback_group=self._group, raw=True
            )
        )

    def _subscribe_matching(
        self, topic: str, kinds: tuple[type, ...], take: Callable[[type, bytes], None]
    ) -> None:
        self._matched.append(
            MatchedSubscription(
                node=self._node,
                topic=topic,
                kinds=kinds,
                take=take,
                problems=self._problems,
                group=self._group,
                depth=DEPTH,
            )
        )

    def _on_camera(self, frame: str, camera: Any) -> None:
        self._locating.set_camera(frame, camera)
        self._retry_waiting()

    def _on_measurement(self, kind: type, data: bytes) -> None:
        """Keep a depth image, scan or cloud; it is decoded only if an image needs it."""
        if not self._publisher.is_activated:
            return
        try:
            stamp_ns, frame = header_from_serialized(data)
        except PerceptionError as error:
            self._problems.add(error)
            return
        read = self._readers[kind]
        self._locating.add_measurement(Measured(frame, stamp_ns, lambda: read(data), len(data)))
        self._retry_waiting()

    def _on_transforms(self, frames: set[str]) -> None:
        if frames & self._locating.awaited_frames:
            self._publish_located_objects()

    def _retry_waiting(self) -> None:
        if self._locating.has_waiting_boxes:
            self._publish_located_objects()

    def _publish_located_objects(self) -> None:
        for located in self._locating.step(self._node.get_clock().now().nanoseconds):
            self._publisher.publish(objects_to_serialized(_things(located)))

    def _on_timer(self) -> None:
        for matched in self._matched:
            matched.look_for_publisher()
        locating = self._locating
        locating.collect_expected_data()
        self._retry_waiting()
        values = {
            'detections used': locating.taken,
            'transforms': self._node.resolve_topic_name(self._transform_feed.topic),
        }
        silent = [subscription.name for subscription in self._matched if subscription.is_silent]
        self._diagnostics_publisher.publish(
            self._diagnostics.report(locating.taken, values, silent, locating.warning)
        )


def _things(located: LocatedBoxes) -> DetectedObjects:
    count = len(located.places)
    return DetectedObjects(
        frame=located.frame,
        stamp_ns=located.stamp_ns,
        names=[''] * count,
        positions=np.array([place.position for place in located.places]).reshape(-1, 3),
        covariances=np.array([place.covariance for place in located.places]).reshape(-1, 3, 3),
        scores=[
            {label: score} for label, score in zip(located.labels, located.scores, strict=True)
        ],
        sizes=np.array([place.size for place in located.places]).reshape(-1, 3),
        turn=quaternion(located.up),
    )
