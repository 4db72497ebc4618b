"""
Object map for robots that have odometry but no map (`map_from_objects`).

The `map` frame is estimated from the observations of several robots (perception/landmark_*.py).
That can take up to 50 ms, so it runs in its own thread. This node publishes `map` -> `odom` unless
another node does, since a frame has only one parent (REP 105).
"""

from __future__ import annotations

from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor
import math
import time

from geometry_msgs.msg import PoseWithCovarianceStamped, Quaternion, TransformStamped
from rclpy.qos import QoSProfile, ReliabilityPolicy
from rclpy.time import Time
from tf2_msgs.msg import TFMessage

from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.geometry.transforms import BASE_FRAMES, is_named
from swarm_consensus.core.node.node_part import PartContext
from swarm_consensus.core.ros.transform_topics import DEPTH, StampedTransform
from swarm_consensus.core.runtime.driver import Driver
from swarm_consensus.features.objects.landmarks.frames import SavedLandmarks
from swarm_consensus.features.objects.landmarks.localization import (
    LandmarkLocalization,
    LocalizationResult,
    OdometryLook,
)
from swarm_consensus.features.objects.landmarks.slam import SlamSettings
from swarm_consensus.features.objects.map.alignment import Alignment, AlignmentSettings
from swarm_consensus.features.objects.map.frames import FrameName, Told
from swarm_consensus.features.objects.map.identities import Remembered
from swarm_consensus.features.objects.map.object_map import ObjectMap
from swarm_consensus.features.objects.node.object_topics import ObjectTopics
from swarm_consensus.features.objects.perception.detections import Detections
from swarm_consensus.features.objects.perception.tracking import FrameTracks

MAP = 'map'
BROADCAST = QoSProfile(depth=DEPTH, reliability=ReliabilityPolicy.RELIABLE)  # same as tf2
POSE = QoSProfile(depth=10, reliability=ReliabilityPolicy.RELIABLE)
SECOND = 1_000_000_000
# Publishing period of the transform, and how far it is future-dated so that new detections need not
# wait for the next one.
BROADCAST_S, AHEAD_NS = 0.1, SECOND // 5
# Another publisher of the transform counts as stopped after this much silence.
SILENT_NS = 10 * SECOND
# Interval at which the frames of all robots are aligned.
ALIGN_S = 1.0
LOOKS_MAX, STAMPS_MAX = 100, 200


class LocalizedObjectTopics(ObjectTopics):
    """Node part for the object map and this robot's pose in it."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._robot = context.config.robot
        self._slam = SlamSettings(range_m=context.values['tracks_range'])
        self._tracking.listener = self._on_look
        self._transforms = {
            topic: self._advertise(TFMessage, topic, BROADCAST)
            for topic in self._transform_feed.topics
        }
        self._poses = self._advertise(PoseWithCovarianceStamped, 'localization_pose', POSE)
        self._own_stamps: deque[int] = deque(maxlen=STAMPS_MAX)
        self._worker: ThreadPoolExecutor | None = None
        self._forget()

    def _forget(self) -> None:
        self._localization: LandmarkLocalization | None = None
        self._looks: deque[OdometryLook] = deque(maxlen=LOOKS_MAX)
        self._job: Future[LocalizationResult | None] | None = None
        self._located: LocalizationResult | None = None
        self._seen: FrameTracks | None = None
        self._aligned_s = self._broadcast_s = -math.inf
        self._is_aligned = False
        self._said_of_others = ''

    def begin(self, driver: Driver) -> None:
        """Start with an unknown pose."""
        self._forget()
        self._worker = ThreadPoolExecutor(1, 'localization')
        super().begin(driver)

    def end(self) -> None:
        """Stop publishing."""
        super().end()
        if self._worker is not None:
            self._worker.shutdown(cancel_futures=True)
            self._worker = None

    def _new_map(self, remembered: tuple[Remembered, ...], frame: FrameName) -> ObjectMap:
        memory = SavedLandmarks(frame, remembered) if remembered else None
        self._localization = LandmarkLocalization(
            self._robot, self._slam, AlignmentSettings(), memory
        )
        found = super()._new_map(remembered, frame)
        found.place(1, None)
        return found

    # -- input -------------------------------------------------------------------------------------

    def _on_look(self, sensor: str, detections: Detections) -> None:
        """Queue detections together with the robot's odometry pose."""
        transforms, odom = self._tracking.transforms, self._tracking.frame
        above = transforms.above(sensor)
        bases = [each for name in BASE_FRAMES for each in above if is_named(each, name)]
        if not bases and sensor == odom:
            text = (
                f'detections in {odom} do not say where the robot was, so map_from_objects cannot '
                'use them: publish them in the frame of the sensor'
            )
            self._problems.add(PerceptionError('no_robot', text))
            return
        base = transforms.lookup(odom, (bases or [sensor])[0], detections.stamp_ns)
        heading = math.atan2(float(base.rotation[1, 0]), float(base.rotation[0, 0]))
        self._looks.append(OdometryLook(detections, base.translation[:2], heading))

    def _share(self, known: FrameTracks) -> None:
        # Peers receive landmarks, which combine many observations, instead of these tracks.
        self._seen = known

    def _on_time(self) -> None:
        if self._has_begun():
            self._localize()
            self._broadcast()
        super()._on_time()

    def _localize(self) -> None:
        """Collect the worker's result and submit the new observations."""
        job = self._job
        if job is not None and job.done():
            self._job = None
            self._take(job.result())
        if self._job is None and self._looks and self._worker is not None:
            looks = tuple(self._looks)
            self._looks.clear()
            told, now_s = None, time.monotonic()
            if now_s - self._aligned_s >= ALIGN_S:
                told, self._aligned_s = self._map.told(), now_s
            self._job = self._worker.submit(self._find, looks, told)

    def _find(
        self, looks: tuple[OdometryLook, ...], told: Told | None
    ) -> LocalizationResult | None:
        """Estimate the robot's pose; runs in the worker thread."""
        assert self._localization is not None
        for look in looks:
            self._localization.see(look)
        if told is not None:
            self._localization.align(told)
        return self._localization.located()

    def _take(self, located: LocalizationResult | None) -> None:
        if located is None:
            return
        self._located = located
        self._map.place(located.frame, located.placed)
        if self._seen is not None and self._tracking.view is not None:
            signs = located.signs(self._seen.tracks)
            self._map.look(signs, located.view(self._tracking.view), self._seen.stamp_ns)
        self._known = FrameTracks(MAP, located.stamp_ns, located.tracks)
        self._tell(self._known)
        self._publish_pose(located)
        if (located.placed is not None) != self._is_aligned:
            self._is_aligned = not self._is_aligned
            text = f'this robot knows where it is in {MAP}' if self._is_aligned else self._missing
            self._node.get_logger().info(text)

    # -- output ------------------------------------------------------------------------------------

    @property
    def _frame(self) -> str:
        is_known = self._is_aligned or self._map.objects() is not None
        return MAP if is_known else ''

    @property
    def _missing(self) -> str:
        located = self._located
        if located is None:
            return 'not aligned yet: nothing was detected'
        return f'not aligned yet: {located.reason}' if located.placed is None else ''

    def _pose(self) -> tuple[float, ...]:
        if self._located is None:
            return ()
        x, y, heading = self._located.pose.tolist()
        return x, y, 0.0, heading

    def _state(self) -> dict[str, object]:
        located = self._located
        known = None if located is None else located.pose_in_map
        if located is None or known is None:
            return {MAP: self._missing}
        deviations = known[1].diagonal() ** 0.5
        mates = ', '.join(located.mates) or 'no other robot at present'
        place, turn = float(deviations[:2].max()), math.degrees(float(deviations[2]))
        found: dict[str, object] = {
            MAP: f'aligned with {mates}; off by {place:.2f} m and {turn:.1f} degrees'
        }
        if self._said_of_others:
            found['transform'] = self._said_of_others
        return found

    def _publish_pose(self, located: LocalizationResult) -> None:
        known = located.pose_in_map
        if known is None or not self._poses.get_subscription_count():
            return
        (x, y, heading), covariance = known[0].tolist(), known[1]
        message = PoseWithCovarianceStamped()
        message.header.frame_id = MAP
        message.header.stamp = Time(nanoseconds=located.stamp_ns).to_msg()
        message.pose.pose.position.x, message.pose.pose.position.y = x, y
        message.pose.pose.orientation = _turned(heading)
        for row, place in enumerate((0, 1, 5)):
            for column, other in enumerate((0, 1, 5)):
                message.pose.covariance[6 * place + other] = float(covariance[row, column])
        self._poses.publish(message)

    def _broadcast(self) -> None:
        """Publish `map` -> `odom` unless another node does."""
        now_s = time.monotonic()
        way = None if self._located is None else self._located.way
        if way is None or now_s - self._broadcast_s < BROADCAST_S:
            return
        self._broadcast_s = now_s
        now_ns = self._node.get_clock().now().nanoseconds
        odom = self._tracking.frame
        if self._has_parent(odom, now_ns):
            return
        stamp_ns = now_ns + AHEAD_NS
        if self._own_stamps and self._own_stamps[-1] == stamp_ns:
            return  # the simulation is paused
        self._own_stamps.append(stamp_ns)
        publisher = self._transforms[self._transform_feed.topic]
        publisher.publish(TFMessage(transforms=[_transform(odom, stamp_ns, way)]))

    def _has_parent(self, odom: str, now_ns: int) -> bool:
        """Return whether another node publishes the parent of `odom`, and warn once if so."""
        transforms = self._tracking.transforms
        above = transforms.above(odom)
        newest_ns = transforms.newest_ns([odom])
        if len(above) < 2 or (newest_ns is not None and now_ns - newest_ns > SILENT_NS):
            self._said_of_others = ''
            return False
        text = (
            f'something else publishes {above[1]} -> {odom}, so this node does not publish '
            f'{MAP} -> {odom}; if this robot has a localization, use `objects` in place of '
            '`map_from_objects`'
        )
        if text != self._said_of_others:
            self._node.get_logger().warning(text)
        self._said_of_others = text
        return True

    def _is_own(self, step: StampedTransform) -> bool:
        return step.stamp_ns in self._own_stamps and step.child.lstrip('/') == self._tracking.frame


def _transform(odom: str, stamp_ns: int, way: Alignment) -> TransformStamped:
    message = TransformStamped(child_frame_id=odom)
    message.header.frame_id = MAP
    message.header.stamp = Time(nanoseconds=stamp_ns).to_msg()
    translation = message.transform.translation
    translation.x, translation.y = way.shift.tolist()
    message.transform.rotation = _turned(way.heading)
    return message


def _turned(heading: float) -> Quaternion:
    return Quaternion(z=math.sin(heading / 2.0), w=math.cos(heading / 2.0))
