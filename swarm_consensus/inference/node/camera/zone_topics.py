"""
What a camera sees of the zones: from the boxes of its images to `zone_view`.

inference_node creates a `ZoneTopics` if it has `zones`, and passes it the boxes from the model's
thread. Everything else runs in the executor.
"""

from __future__ import annotations

from array import array
from collections import deque
from collections.abc import Callable, Mapping
from functools import cache, partial
import math
from typing import Any

from builtin_interfaces.msg import Time
from diagnostic_msgs.msg import DiagnosticArray
from geometry_msgs.msg import PoseWithCovarianceStamped
from nav_msgs.msg import OccupancyGrid
import numpy as np
from rclpy.callback_groups import MutuallyExclusiveCallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.qos import QoSProfile
from rclpy.serialization import deserialize_message
from sensor_msgs.msg import CameraInfo, LaserScan

from swarm_consensus.core.base.geometry.occupancy import FREE
from swarm_consensus.core.base.geometry.transforms import NoTransformError
from swarm_consensus.core.base.geometry.uncertainty import POSE_TOPICS, preferred_pose_topic
from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.zones import PRESENCE_LABELS, seen_log_likelihood
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.matched_subscription import MatchedSubscription
from swarm_consensus.core.ros.ordered_tasks import OrderedTasks
from swarm_consensus.core.ros.qos import reliable_qos
from swarm_consensus.core.ros.transform_topics import feed_transforms
from swarm_consensus.inference.image_topics import camera_info_topic, image_topic, is_rectified
from swarm_consensus.inference.node.camera.topic import camera_info_callback
from swarm_consensus.inference.node.perception_diagnostics import PerceptionDiagnostics
from swarm_consensus.inference.node.range_messages import (
    header_from_serialized,
    scan_from_serialized,
)
from swarm_consensus.inference.node.thumbnail_output import ThumbnailOutput, ThumbnailSource
from swarm_consensus.inference.node.validation import heights_from
from swarm_consensus.inference.subjects.questions import grouped
from swarm_consensus.inference.zones.camera import ZoneCamera
from swarm_consensus.inference.zones.sight import Walls
from swarm_consensus.inference.zones.surroundings import CameraSurroundings, DetectedImage, Scan
from swarm_consensus.inference.zones.yaml_keys import parse_polygons
from swarm_consensus.msg import ZoneView

DEPTH = 100
PERIOD_S = 1.0
# Unchanged cells are repeated this often: for a zone in view, and for any other.
REPEAT_NS = 200 * MILLISECOND
REPEAT_UNSEEN_NS = 700 * MILLISECOND
# The oldest of more images is given up without its transform.
WAITING_MAX = 30
# From this value a cell of a map is occupied, as for Nav2's map server.
OCCUPIED_MIN = 65


@value
class _WaitingImage:
    """An image that has waited for its transform since `since_ns`."""

    image: DetectedImage
    model_hash: str
    source: ThumbnailSource
    since_ns: int


class ZoneTopics:
    """
    Publishes `zone_view`.

    :param values: parameters of the node, by name.
    :ivar camera: the evidence; the owner sets its tunable keys.
    """

    def __init__(
        self,
        node: ManagedNode,
        robot: str,
        values: Mapping[str, Any],
        thumbnails: ThumbnailOutput | None,
    ) -> None:
        self._node = node
        self._thumbnails = thumbnails
        self._robot = robot
        self._zones = parse_polygons(values['zones'], 'zones')
        self.camera = ZoneCamera(self._zones, grouped(values['detect']), heights_from(values))
        camera_topic = camera_info_topic(values)
        self._surroundings = CameraSurroundings(node.resolve_topic_name(camera_topic))
        self._wait_ns = round(values['places_wait'] * SECOND)
        self._waiting: deque[_WaitingImage] = deque()
        # The last cells of each subject, and the stamp of their image.
        self._published: dict[str, tuple[bytes, int]] = {}
        self._pose_topic = ''
        self._used = 0
        self._destroyed = False
        self._tasks = OrderedTasks()
        self._unused = Problems()
        self._problems = Problems()
        self._group = MutuallyExclusiveCallbackGroup()
        self._subscriptions: list[Any] = []
        self._publisher = node.create_lifecycle_publisher(
            ZoneView, 'zone_view', reliable_qos(DEPTH)
        )
        self._diagnostics_publisher = node.create_lifecycle_publisher(
            DiagnosticArray, '/diagnostics', 10
        )
        self._diagnostics = PerceptionDiagnostics(
            node, robot, subject='zones', detections=self._unused, others=self._problems
        )
        feed_transforms(
            self._surroundings.transforms,
            self._subscribe,
            self._problems,
            lambda frames: self._use_waiting_images(),
            resolve=node.resolve_topic_name,
        )
        on_camera = camera_info_callback(
            self._surroundings.set_camera, self._problems, is_rectified(image_topic(values))
        )
        self._matched = [
            self._matching(camera_topic, CameraInfo, on_camera, self._problems),
            self._matching('map', OccupancyGrid, self._on_map, self._problems),
            self._matching('scan', LaserScan, self._on_scan, self._problems),
        ]
        # Many robots have a `pose` of another type, which is no problem.
        self._matched += [
            self._matching(x, PoseWithCovarianceStamped, partial(self._on_pose, x), Problems())
            for x in POSE_TOPICS
        ]
        steady = Clock(clock_type=ClockType.STEADY_TIME)
        self._timer = node.create_timer(
            PERIOD_S, self._on_timer, callback_group=self._group, clock=steady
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

    def add(self, image: DetectedImage, model_hash: str, source: ThumbnailSource) -> None:
        """Queue the boxes of an image; thread-safe."""

        def queue() -> None:
            # The node may have been cleaned up since the model handed this over.
            if not self._destroyed:
                now_ns = self._node.get_clock().now().nanoseconds
                self._waiting.append(_WaitingImage(image, model_hash, source, now_ns))
                self._use_waiting_images()

        if (executor := self._node.executor) is not None:
            self._tasks.create(executor, queue)

    # -- in the executor --------------------------------------------------------------------------

    def _subscribe(
        self, kind: type, topic: str, callback: Callable[[bytes], None], qos: QoSProfile
    ) -> None:
        self._subscriptions.append(
            self._node.create_subscription(
                kind, topic, callback, qos, callback_group=self._group, raw=True
            )
        )

    def _matching(
        self, topic: str, kind: type, take: Callable[[type, bytes], None], problems: Problems
    ) -> MatchedSubscription:
        return MatchedSubscription(
            node=self._node,
            topic=topic,
            kinds=(kind,),
            take=take,
            problems=problems,
            group=self._group,
            depth=2,
        )

    def _on_map(self, kind: type, data: bytes) -> None:
        try:
            self._surroundings.walls = _walls_of(deserialize_message(data, kind))
        except PerceptionError as error:
            self._problems.add(error)

    def _on_scan(self, kind: type, data: bytes) -> None:
        try:
            stamp_ns, frame = header_from_serialized(data)
        except PerceptionError as error:
            self._problems.add(error)
            return
        self._surroundings.add_scan(
            Scan(frame, stamp_ns, cache(partial(scan_from_serialized, data)))
        )

    def _on_pose(self, topic: str, kind: type, data: bytes) -> None:
        self._pose_topic = preferred_pose_topic(self._pose_topic, topic)
        if topic == self._pose_topic:
            self._surroundings.set_covariance(deserialize_message(data, kind).pose.covariance)

    def _use_waiting_images(self) -> None:
        while self._waiting:
            waiting = self._waiting[0]
            image = waiting.image
            try:
                cells = self.camera.update(self._surroundings.posed(image))
                self._used += 1
            except PerceptionError as error:
                waited_ns = self._node.get_clock().now().nanoseconds - waiting.since_ns
                is_patient = 0 <= waited_ns < self._wait_ns and len(self._waiting) < WAITING_MAX
                if is_patient and isinstance(error, NoTransformError) and error.awaited:
                    return
                self._unused.add(error)
                cells = self.camera.skip(image.stamp_ns)
            self._waiting.popleft()
            self._publish(image, waiting.model_hash, cells)
            self._publish_thumbnails(waiting.source, cells)

    def _publish_thumbnails(self, source: ThumbnailSource, cells: Mapping[str, bytes]) -> None:
        if self._thumbnails is None:
            return
        for subject, own in cells.items():
            if any(own):
                belief = seen_log_likelihood(own)
                self._thumbnails.on_belief(subject, PRESENCE_LABELS, belief, source)

    def _publish(self, image: DetectedImage, model_hash: str, cells: Mapping[str, bytes]) -> None:
        for subject, own in cells.items():
            before, before_ns = self._published.get(subject, (b'', 0))
            period_ns = REPEAT_NS if any(own) else REPEAT_UNSEEN_NS
            if own == before and 0 <= image.stamp_ns - before_ns < period_ns:
                continue
            self._published[subject] = own, image.stamp_ns
            view = ZoneView(
                robot=self._robot,
                subject=subject,
                zone=array('d', self._zones[subject]),
                cells=array('b', own),
                model_hash=model_hash,
            )
            view.header.stamp = Time(sec=image.stamp_ns // SECOND, nanosec=image.stamp_ns % SECOND)
            view.header.frame_id = image.frame
            self._publisher.publish(view)

    def _on_timer(self) -> None:
        for matched in self._matched:
            matched.look_for_publisher()
        self._use_waiting_images()
        in_view = [subject for subject, (cells, _) in self._published.items() if any(cells)]
        values = {
            'images used': self._used,
            'zones in view': ', '.join(in_view),
            'map': 'none' if self._surroundings.walls is None else 'received',
            'pose covariance': self._pose_topic or 'none',
        }
        camera_info = self._matched[0]
        silent = [camera_info.name] if camera_info.is_silent else []
        self._diagnostics_publisher.publish(
            self._diagnostics.report(self._used, values, silent, self._surroundings.warning)
        )


def _walls_of(message: OccupancyGrid) -> Walls:
    info = message.info
    cells = np.asarray(message.data, np.int8)
    # AMCL and the costmaps ignore the orientation.
    origin = info.origin.position.x, info.origin.position.y, 0.0
    has_size = 0 < cells.size == info.height * info.width
    if not (has_size and math.isfinite(sum(origin)) and 0.005 <= info.resolution < math.inf):
        raise PerceptionError('bad_map', 'the message on `map` has an invalid size or origin')
    cells = cells.reshape(info.height, info.width)
    is_solid = cells >= OCCUPIED_MIN
    return Walls(is_solid | (cells < FREE), info.resolution, origin, is_solid)
