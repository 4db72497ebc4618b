"""
Topics of the object map: `detections_3d` and /tf in; `tracks`, `objects` and `object_map` out.

This part converts and publishes; runtime/mapper.py does the work. All callbacks share one mutually
exclusive group, and only `deliver` and `runtime_arguments` run in the runtime's thread.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import partial
import math
from pathlib import Path
import time
from typing import TYPE_CHECKING, Any, ClassVar, Protocol

from diagnostic_msgs.msg import DiagnosticArray
from geometry_msgs.msg import PoseWithCovarianceStamped
from nav_msgs.msg import Odometry
from rclpy.callback_groups import MutuallyExclusiveCallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.qos import DurabilityPolicy, HistoryPolicy, QoSProfile, ReliabilityPolicy
from rclpy.timer import Timer
from sensor_msgs.msg import CameraInfo, CompressedImage, Image
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection3DArray

from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.decide.policy.settings import CORRELATION
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.core.ros.matched_subscription import MatchedSubscription
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.transform_topics import DEPTH, StampedTransform, feed_transforms
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.mapping.objects.landmarks.slam import SlamSettings
from swarm_consensus.features.mapping.objects.map.absences import Visibility
from swarm_consensus.features.mapping.objects.map.identities import Remembered
from swarm_consensus.features.mapping.objects.map.matching import LikelyObjects
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings
from swarm_consensus.features.mapping.objects.messages import (
    ObjectPageNotification,
    ObjectPagesUpdate,
)
from swarm_consensus.features.mapping.objects.node.convert import (
    detections_to_serialized,
    look_from_serialized,
    map_to_serialized,
    pose_covariance_from_serialized,
    pose_to_message,
    tracks_to_serialized,
    transform_to_message,
)
from swarm_consensus.features.mapping.objects.node.saved_map import ObjectMemory
from swarm_consensus.features.mapping.objects.perception.tracker import TrackerSettings
from swarm_consensus.features.mapping.objects.perception.tracking import (
    STILL_FRAMES,
    Tracking,
    TrackingSettings,
)
from swarm_consensus.features.mapping.objects.runtime.labels import Decided, ObjectLabels
from swarm_consensus.features.mapping.objects.runtime.mapper import (
    MAP,
    MapperEffects,
    ObjectMapper,
    decision_request,
)
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing
from swarm_consensus.features.mapping.objects.runtime.sources import object_sources
from swarm_consensus.features.mapping.recall.store.sightings import ObjectSighting
from swarm_consensus.inference.node.camera.topic import camera_info_callback
from swarm_consensus.inference.node.perception_diagnostics import PerceptionDiagnostics
from swarm_consensus.inference.places.camera import Camera
from swarm_consensus.msg import ObjectMap

if TYPE_CHECKING:
    from swarm_consensus.features.mapping.objects.node.thumbnails import ObjectPictures

# Best effort is compatible with every driver.
DETECTIONS = QoSProfile(
    history=HistoryPolicy.KEEP_LAST, depth=10, reliability=ReliabilityPolicy.BEST_EFFORT
)
RELIABLE = QoSProfile(depth=10, reliability=ReliabilityPolicy.RELIABLE)
BROADCAST = QoSProfile(depth=DEPTH, reliability=ReliabilityPolicy.RELIABLE)  # same as tf2
LATCHED = QoSProfile(
    depth=1, reliability=ReliabilityPolicy.RELIABLE, durability=DurabilityPolicy.TRANSIENT_LOCAL
)
# Period of the diagnostics, and delay for batching pages that arrive close together.
REPORT_S, PERIOD_S = 1.0, 0.05
# Maximum age of the latched map, and how long a newly started robot waits for peers before it
# publishes an empty map.
LATCHED_S, EMPTY_S = 1.0, 2.0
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


class MapFollower(Protocol):
    """A part of another feature that works with the map, in the callbacks of `ObjectPart`."""

    def tracked(self, stamp_ns: int) -> None:
        """Take note that the detections of an image have reached the map."""

    def step(self, sharing: MapSharing, now_ns: int) -> list[Input]:
        """Return inputs for the runtime; called after each step of the map."""


class ObjectPart(NodePart):
    """Node part for this robot's tracks and, with `objects`, the map shared with its peers."""

    outputs: ClassVar[tuple[type, ...]] = (ObjectPageNotification,)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        values = context.values
        self.tracking = Tracking(settings_from(values))
        # Problems with transforms, poses and calibrations, as opposed to detections.
        self.problems = Problems()
        self._timers: list[Timer] = []
        self._mapper: ObjectMapper | None = None
        self._pictures: dict[str, ObjectPictures] = {}
        self.followers: list[MapFollower] = []
        site = context.config.of(SiteSettings).site
        self.tracking.walls = None if site is None else site.floor.hides
        context.perception.append(self)
        self._one_by_one = MutuallyExclusiveCallbackGroup()
        self._tracks = self._advertise(Detection3DArray, 'tracks', RELIABLE)
        self._diagnostics_topic = self._advertise(DiagnosticArray, '/diagnostics', RELIABLE)
        self._diagnostics = PerceptionDiagnostics(
            self._node, context.config.robot, 'tracks', self.tracking.problems, self.problems
        )
        self._transform_feed = feed_transforms(
            self.tracking.transforms,
            self._listen,
            self.problems,
            self._on_transforms,
            self._is_own,
            self._node.resolve_topic_name,
        )
        self._has_detections = False
        self._listen(Detection3DArray, 'detections_3d', self._on_detections, DETECTIONS)
        self._matched: list[MatchedSubscription] = []
        for topic in values['tracks_camera_info']:
            self.match(topic, (CameraInfo,), camera_info_callback(self._on_camera, self.problems))
        self._cameras = tuple(self._matched)
        self._pose_topic = values['tracks_pose']
        if self._pose_topic:
            self.match(self._pose_topic, (PoseWithCovarianceStamped, Odometry), self._on_pose)
        if values['objects'] or values['map_from_objects']:
            self._configure_map(context)

    def _configure_map(self, context: PartContext) -> None:
        config, values = context.config, context.values
        policy = Policies(config.policies).find(values['objects_subject'])
        self._correlation = CORRELATION if policy is None else policy.correlation
        if policy is not None:
            context.status_observers.append(lambda *_: self._read_correlation(context, policy.name))
        self._mapper = ObjectMapper(
            MapSettings(config.robot, config.robots, sight=Visibility(values['tracks_detected'])),
            self.tracking,
            self.problems,
            policy,
            SlamSettings(range_m=values['tracks_range']) if values['map_from_objects'] else None,
            self._tf_topic,
        )
        self._objects = self._advertise(Detection3DArray, 'objects', RELIABLE)
        self._object_map = self._advertise(ObjectMap, 'object_map', LATCHED)
        self._listeners, self._page_s = 0, 0.0
        self._remember, self._map_observers = context.remember, context.map_observers
        camera = values['memory_camera'] if self._remember else ''
        self._crop = self.cropper(camera, 'memory_camera') if camera else None
        if values['map_from_objects']:
            topics = self._transform_feed.topics
            self._tf = {topic: self._advertise(TFMessage, topic, BROADCAST) for topic in topics}
            self._poses = self._advertise(PoseWithCovarianceStamped, 'localization_pose', RELIABLE)

    def _read_correlation(self, context: PartContext, subject: str) -> None:
        """Follow `swarm tune`. This runs in the runtime thread, so it leaves the map alone."""
        self._correlation = context.correlations().get(subject, self._correlation)

    def cropper(self, topic: str, setting: str) -> Callable[[ObjectSighting], bytes]:
        """Subscribe to a camera, and return a function that crops a JPEG of an object."""
        # Imported lazily so that other robots do not need an image library.
        from swarm_consensus.features.mapping.objects.node.thumbnails import ObjectPictures

        if topic not in self._pictures:
            self._pictures[topic] = ObjectPictures(self.tracking.transforms, self.problems, setting)
            self.match(topic, (Image, CompressedImage), self._pictures[topic].take)
        return lambda seen: self._pictures[topic].crop(self.tracking.frame or MAP, seen)

    def _listen(
        self, kind: type, topic: str, callback: Callable[[bytes], None], qos: QoSProfile
    ) -> None:
        """Subscribe to a topic's serialized messages."""
        self._subscribe(kind, topic, callback, qos, callback_group=self._one_by_one, raw=True)

    def match(
        self, topic: str, kinds: tuple[type, ...], take: Callable[[type, bytes], None]
    ) -> None:
        """Subscribe to a topic with the type and QoS of its publishers."""
        matched = MatchedSubscription(
            self._node, topic, kinds, take, self.problems, self._one_by_one
        )
        self._matched.append(matched)
        self._destroyers.append(matched.destroy)

    # -- lifecycle ---------------------------------------------------------------------------------

    def begin(self, driver: Driver) -> None:
        """Start tracking; the map starts once the saved object IDs are loaded."""
        super().begin(driver)
        if self._mapper is not None:
            self._mapper.reset()
            self._begin_map()
        self._every(REPORT_S, self._report)

    def _begin_map(self) -> None:
        self._memory = ObjectMemory(self._node.get_logger().warning)
        self._remembered: tuple[Remembered, ...] | None = None
        # The thread starts with the first estimate, so only with `map_from_objects`.
        self._worker = ThreadPoolExecutor(1, 'localization')
        # The maps last published on `objects` and, with its frame, on `object_map`.
        self._published: LikelyObjects | None = None
        self._latched: tuple[LikelyObjects | None, str] | None = None
        self._latch_due_s = time.monotonic() + EMPTY_S
        self._every(PERIOD_S, self._step_map)

    def _every(self, period_s: float, callback: Callable[[], None]) -> None:
        # Use the steady clock so that timers continue while a simulation is paused.
        clock = Clock(clock_type=ClockType.STEADY_TIME)
        self._timers.append(self._node.create_timer(period_s, callback, self._one_by_one, clock))

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """Load the objects saved by the previous boot."""
        if self._mapper is not None:
            self._remembered = self._memory.open(folder)
        return {}

    def end(self) -> None:
        """Stop tracking and save the map."""
        super().end()
        if self._timers and self._mapper is not None:
            if self._mapper.is_started:
                self._save(self._mapper, math.inf)
            self._memory.close()
            self._worker.shutdown(cancel_futures=True)
        while self._timers:
            self._node.destroy_timer(self._timers.pop())

    # -- input -------------------------------------------------------------------------------------

    def deliver(self, output: ObjectPageNotification) -> None:
        """Pass an output of the runtime to the map."""
        if self._mapper is not None:
            self._mapper.deliver(output)
            if isinstance(output, ObjectPageNotification):
                self._hasten()

    def _hasten(self) -> None:
        """Process the first page after a pause immediately; thread-safe."""
        before_s, self._page_s = self._page_s, time.monotonic()
        if self._page_s - before_s >= PERIOD_S:
            self._requests.call_in_order(lambda _: self._step_map(), None)

    def _on_camera(self, frame: str, camera: Camera) -> None:
        self.tracking.know_camera(frame, *camera.field_of_view)
        for pictures in self._pictures.values():
            pictures.know_camera(frame, camera)

    def _on_pose(self, kind: type, data: bytes) -> None:
        try:
            frame, covariance = pose_covariance_from_serialized(data, odometry=kind is Odometry)
            self.tracking.pose.give(frame, covariance)
        except PerceptionError as error:
            self.problems.add(error)

    def _on_detections(self, data: bytes) -> None:
        self._has_detections = True
        if self._driver is None:
            return
        try:
            look = look_from_serialized(data)
        except PerceptionError as error:
            self.tracking.problems.add(error)
            return
        self.tracking.add(look, self._now_ns())
        self._step()

    def _is_own(self, step: StampedTransform) -> bool:
        """Return whether this node published the transform."""
        stamps = () if self._mapper is None else self._mapper.own_stamps
        return step.stamp_ns in stamps and step.child.lstrip('/') == self.tracking.frame

    def _on_transforms(self, frames: set[str]) -> None:
        if frames & self.tracking.awaited:
            self._step()

    def _now_ns(self) -> int:
        return int(self._node.get_clock().now().nanoseconds)

    def _tf_topic(self) -> str:
        return str(self._node.resolve_topic_name(self._transform_feed.topic))

    # -- output ------------------------------------------------------------------------------------

    def _step(self) -> None:
        known = self.tracking.step(self._now_ns())
        if known is not None and self._tracks.get_subscription_count():
            self._tracks.publish(tracks_to_serialized(known))
        if known is not None and self._mapper is not None:
            self._start(self._mapper)
            self._put(self._mapper.take(known, self._now_ns()))
            for follower in self.followers:
                follower.tracked(known.stamp_ns)

    def _start(self, mapper: ObjectMapper) -> bool:
        """Return whether the map runs; before the saved IDs are loaded, objects get new ones."""
        if self._timers and not mapper.is_started and self._remembered is not None:
            mapper.start(self._remembered, self._memory.frame, self._worker.submit)
        return bool(self._timers) and mapper.is_started

    def _put(self, inputs: list[Input]) -> None:
        if self._driver is not None:
            for each in inputs:
                self._driver.put(each)
                if isinstance(each, ObjectPagesUpdate):
                    self._hasten()

    def _step_map(self) -> None:
        mapper = self._mapper
        if mapper is None or not self._start(mapper):
            return
        now_ns = self._now_ns()
        mapper.sharing.map.set_correlation(self._correlation)
        effects = mapper.step(now_ns, time.monotonic())
        self._put(effects.inputs)
        for follower in self.followers:
            self._put(follower.step(mapper.sharing, now_ns))
        if effects.transform is not None:
            message = transform_to_message(MAP, self.tracking.frame, *effects.transform)
            self._tf[self._transform_feed.topic].publish(message)
        located = effects.located
        if located is not None and self._poses.get_subscription_count() and located.pose_in_map:
            self._poses.publish(pose_to_message(MAP, located.stamp_ns, *located.pose_in_map))
        for text in effects.infos:
            self._node.get_logger().info(text)
        for text in effects.warnings:
            self._node.get_logger().warning(text)
        self._publish(effects, mapper.frame, mapper.sharing.labels.decided)
        self._save(mapper, time.monotonic())
        if effects.subjects and self._node.executor is not None:
            self._node.executor.create_task(self._read, mapper.sharing.labels, effects.subjects)
        if self._remember:
            for memory in mapper.memories(now_ns, time.monotonic(), time.time_ns(), self._crop):
                for remember in self._remember:
                    remember(memory)

    def _publish(self, effects: MapperEffects, frame: str, decided: Decided) -> None:
        """Publish a changed map; the latched topic is rate-limited while it has no subscribers."""
        objects = effects.objects
        before, self._listeners = self._listeners, self._objects.get_subscription_count()
        # Republish for a new subscriber even if nothing has changed.
        if objects is not None and (objects is not self._published or self._listeners > before):
            self._published = objects
            if self._listeners:
                self._objects.publish(detections_to_serialized(objects, frame, decided))
        if self._latched is not None and self._latched[0] is objects and self._latched[1] == frame:
            return
        now_s = time.monotonic()
        if now_s >= self._latch_due_s or (
            objects is not None and self._object_map.get_subscription_count()
        ):
            self._latched, self._latch_due_s = (objects, frame), now_s + LATCHED_S
            serialized = map_to_serialized(objects, frame, self._now_ns(), decided)
            self._object_map.publish(serialized)
            for observe in self._map_observers:
                observe(serialized, partial(object_sources, effects.matched))

    def _save(self, mapper: ObjectMapper, now_s: float) -> None:
        self._memory.save(mapper.sharing.map.remembered(), now_s, mapper.sharing.map.frame)

    async def _read(self, labels: ObjectLabels, subjects: list[str]) -> None:
        for subject in subjects:
            response = await self._ask(partial(decision_request, subject))
            if response is None or not response.status.answered:
                continue
            if labels.hear(subject, next(iter(response.decisions), None)):
                self._published = self._latched = None

    def _report(self) -> None:
        for matched in self._matched:
            matched.look_for_publisher()
        self._step()
        tracking = self.tracking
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
                    'transforms': self._tf_topic(),
                    **({} if self._mapper is None else self._mapper.diagnostics()),
                },
                silent,
            )
        )
