"""
Tracking of the objects that a robot detects: from `detections_3d` to `tracks`.

Messages are received in serialized form. Detections whose transform is missing wait for the next
message on /tf.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from diagnostic_msgs.msg import DiagnosticArray
from geometry_msgs.msg import PoseWithCovarianceStamped
from nav_msgs.msg import Odometry
from rclpy.callback_groups import MutuallyExclusiveCallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.qos import HistoryPolicy, QoSProfile, ReliabilityPolicy
from rclpy.timer import Timer
from sensor_msgs.msg import CameraInfo
from vision_msgs.msg import Detection3DArray

from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.matched_subscription import MatchedSubscription
from swarm_consensus.core.ros.transform_topics import StampedTransform, feed_transforms
from swarm_consensus.core.runtime.driver import Driver
from swarm_consensus.features.objects.node.convert import (
    look_from_serialized,
    pose_covariance_from_serialized,
    tracks_to_serialized,
)
from swarm_consensus.features.objects.perception.tracker import TrackerSettings
from swarm_consensus.features.objects.perception.tracking import (
    STILL_FRAMES,
    FrameTracks,
    Tracking,
    TrackingSettings,
)
from swarm_consensus.inference.node.camera_topic import camera_taker
from swarm_consensus.inference.node.perception_diagnostics import PerceptionDiagnostics
from swarm_consensus.inference.places.camera import Camera

# Best effort is compatible with every driver.
DETECTIONS = QoSProfile(
    history=HistoryPolicy.KEEP_LAST, depth=10, reliability=ReliabilityPolicy.BEST_EFFORT
)
TRACKS = QoSProfile(depth=10, reliability=ReliabilityPolicy.RELIABLE)
DIAGNOSTICS = QoSProfile(depth=10, reliability=ReliabilityPolicy.RELIABLE)
PERIOD_S = 1.0
# A track whose position is more uncertain than this is useless.
DEVIATION_MAX_M = 2.0


def settings_from(values: Mapping[str, Any]) -> TrackingSettings:
    """Build the tracking settings from the node parameters."""
    return TrackingSettings(
        frame=values['tracks_frame'],
        frames=('odom',) if values['map_from_objects'] else STILL_FRAMES,
        wait_s=values['tracks_wait'],
        deviation=values['tracks_place_deviation'],
        pose_deviation=values['tracks_pose_deviation'],
        pose_turn=values['tracks_heading_deviation'],
        range_m=values['tracks_range'],
        existence_min=values['tracks_existence_min'],
        tracker=TrackerSettings(
            detection_probability=values['tracks_detected'], deviation_max=DEVIATION_MAX_M
        ),
    )


class TrackTopics(NodePart):
    """Node part that tracks the objects this robot detects."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        values = context.values
        self._tracking = Tracking(settings_from(values))
        # Problems with transforms, poses and calibrations, as opposed to detections.
        self._problems = Problems()
        self._timer: Timer | None = None
        self._one_by_one = MutuallyExclusiveCallbackGroup()
        self._tracks = self._advertise(Detection3DArray, 'tracks', TRACKS)
        self._diagnostics_topic = self._advertise(DiagnosticArray, '/diagnostics', DIAGNOSTICS)
        self._diagnostics = PerceptionDiagnostics(
            self._node, context.config.robot, 'tracks', self._tracking.problems, self._problems
        )
        self._transform_feed = feed_transforms(
            self._tracking.transforms,
            self._listen,
            self._problems,
            self._on_transforms,
            self._is_own,
            self._node.resolve_topic_name,
        )
        self._has_detections = False
        self._listen(Detection3DArray, 'detections_3d', self._on_detections, DETECTIONS)
        self._matched: list[MatchedSubscription] = []
        for topic in values['tracks_camera_info']:
            self._match(topic, (CameraInfo,), camera_taker(self._on_camera, self._problems))
        self._cameras = tuple(self._matched)
        self._pose_topic = values['tracks_pose']
        if self._pose_topic:
            self._match(self._pose_topic, (PoseWithCovarianceStamped, Odometry), self._on_pose)

    def _listen(
        self, kind: type, topic: str, callback: Callable[[bytes], None], qos: QoSProfile
    ) -> None:
        """Subscribe to a topic's serialized messages."""
        self._subscribe(kind, topic, callback, qos, callback_group=self._one_by_one, raw=True)

    def _match(
        self, topic: str, kinds: tuple[type, ...], take: Callable[[type, bytes], None]
    ) -> None:
        """Subscribe to a topic with the type and QoS of its publishers."""
        matched = MatchedSubscription(
            self._node, topic, kinds, take, self._problems, self._one_by_one
        )
        self._matched.append(matched)
        self._destroyers.append(matched.destroy)

    def begin(self, driver: Driver) -> None:
        """Start tracking."""
        super().begin(driver)
        # Use the steady clock so that diagnostics continue while a simulation is paused.
        self._timer = self._node.create_timer(
            PERIOD_S,
            self._on_timer,
            callback_group=self._one_by_one,
            clock=Clock(clock_type=ClockType.STEADY_TIME),
        )

    def end(self) -> None:
        """Stop tracking."""
        super().end()
        if self._timer is not None:
            self._node.destroy_timer(self._timer)
            self._timer = None

    def _on_camera(self, frame: str, camera: Camera) -> None:
        self._tracking.know_camera(frame, *camera.angles)

    def _on_pose(self, kind: type, data: bytes) -> None:
        try:
            frame, covariance = pose_covariance_from_serialized(data, odometry=kind is Odometry)
            self._tracking.pose.give(frame, covariance)
        except PerceptionError as error:
            self._problems.add(error)

    def _on_detections(self, data: bytes) -> None:
        self._has_detections = True
        if self._driver is None:
            return
        try:
            look = look_from_serialized(data)
        except PerceptionError as error:
            self._tracking.problems.add(error)
            return
        self._tracking.add(look, self._node.get_clock().now().nanoseconds)
        self._step()

    def _is_own(self, step: StampedTransform) -> bool:
        """Return whether this node published the transform."""
        return False

    def _on_transforms(self, frames: set[str]) -> None:
        if frames & self._tracking.awaited:
            self._step()

    def _step(self) -> None:
        known = self._tracking.step(self._node.get_clock().now().nanoseconds)
        if known is not None:
            self._on_tracks(known)

    def _on_tracks(self, known: FrameTracks) -> None:
        """Publish the tracks after an update."""
        if self._tracks.get_subscription_count():
            self._tracks.publish(tracks_to_serialized(known))

    def _state(self) -> dict[str, object]:
        """Return additional diagnostic values."""
        return {}

    def _on_timer(self) -> None:
        for matched in self._matched:
            matched.look_for_publisher()
        self._step()
        tracking = self._tracking
        own_pose = self._pose_topic or 'assumed'
        if self._pose_topic and not tracking.pose.is_given(tracking.frame):
            topic = self._node.resolve_topic_name(self._pose_topic)
            own_pose = f'assumed; no pose in the frame of the tracks came on {topic}'
        silent = [each.name for each in self._cameras if each.is_silent]
        if not self._has_detections:
            silent.insert(0, self._node.resolve_topic_name('detections_3d'))
        self._diagnostics_topic.publish(
            self._diagnostics.report(
                tracking.taken,
                {
                    'frame': tracking.frame,
                    'things': len(tracking),
                    'detections used': tracking.taken,
                    'own pose': own_pose,
                    'transforms': self._node.resolve_topic_name(self._transform_feed.topic),
                    **self._state(),
                },
                silent,
            )
        )
