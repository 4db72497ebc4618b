"""
The shared object map, built from all robots' tracks and published on `objects`.

Pages from other robots arrive in the runtime thread. Work on the map never runs concurrently with
work on this robot's tracks.
"""

from __future__ import annotations

from collections import deque
import functools
import math
from pathlib import Path
import time
from typing import TYPE_CHECKING, Any, ClassVar

from rclpy.clock import Clock, ClockType
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy
from rclpy.timer import Timer
from sensor_msgs.msg import CompressedImage, Image
from vision_msgs.msg import Detection3DArray

from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.decisions.messages import DecisionReadRequest
from swarm_consensus.core.decisions.policy import Policies
from swarm_consensus.core.geometry.transforms import is_named
from swarm_consensus.core.node.node_part import PartContext
from swarm_consensus.core.runtime.driver import Driver
from swarm_consensus.core.transport.errors import MalformedError
from swarm_consensus.features.objects.map.absences import Visibility
from swarm_consensus.features.objects.map.frames import FrameName
from swarm_consensus.features.objects.map.identities import Remembered
from swarm_consensus.features.objects.map.matching import LikelyObjects
from swarm_consensus.features.objects.map.object_map import MapSettings, ObjectMap
from swarm_consensus.features.objects.messages import (
    WIDE_PAGE_FORMAT,
    ObjectPageNotification,
    ObjectPagesUpdate,
    WidePagesNotification,
)
from swarm_consensus.features.objects.node.convert import (
    Decided,
    detections_to_serialized,
    map_to_serialized,
)
from swarm_consensus.features.objects.node.labels import ObjectLabels
from swarm_consensus.features.objects.node.pages import decode_page, encode_page
from swarm_consensus.features.objects.node.places import ObjectPlaces
from swarm_consensus.features.objects.node.saved_map import MAP_FRAME, ObjectMemory
from swarm_consensus.features.objects.node.sightings import sightings_of
from swarm_consensus.features.objects.node.track_topics import TRACKS, TrackTopics
from swarm_consensus.features.objects.perception.tracking import FrameTracks
from swarm_consensus.features.recall.store.sightings import ObjectSightings
from swarm_consensus.inference.places.camera import Camera
from swarm_consensus.msg import ObjectMap as ObjectMapMessage

if TYPE_CHECKING:
    from swarm_consensus.features.objects.node.thumbnails import ObjectPictures

# Delay for batching pages that arrive close together, and interval for checking this robot's own
# tracks for changes.
PERIOD_S, REPEAT_NS = 0.05, 500_000_000
WAITING_MAX = 2_000
MAP = QoSProfile(
    depth=1, reliability=ReliabilityPolicy.RELIABLE, durability=DurabilityPolicy.TRANSIENT_LOCAL
)
# Maximum age of the latched map, and how long a newly started robot waits for peers before it
# publishes an empty map.
LATCHED_S, EMPTY_S = 1.0, 2.0
# Interval and timeout for polling the decisions on objects.
DECIDED_S, DECIDED_TIMEOUT_NS = 1.0, 1_000_000_000
# Interval at which sightings are stored as memories.
REMEMBER_S = 1.0
NOTHING_YET = object()
NO_MAP = (
    'the tracks of this robot are not shared: {topic} has no `map` above `odom`. Start a '
    'localization, or set `map_from_objects: true`; in `swarm sim` set '
    '`simulation: {{map_frame: map}}`'
)
OLD_FORMAT = (
    'the tracks of this robot are not shared: coordinates beyond 2,147 km need format '
    f'{WIDE_PAGE_FORMAT}. Update all robots and unset `format_max`, or move the origin of the map'
)


class ObjectTopics(TrackTopics):
    """Node part for this robot's tracks and the object map shared with its peers."""

    outputs: ClassVar[tuple[type, ...]] = (ObjectPageNotification, WidePagesNotification)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        config = context.config
        self._settings = MapSettings(
            config.robot, config.robots, sight=Visibility(context.values['tracks_detected'])
        )
        self._policies = Policies(config.policies)
        self._subject = context.values['objects_subject']
        self._labels: ObjectLabels | None = None
        self._decided_due_s = 0.0
        self._objects = self._advertise(Detection3DArray, 'objects', TRACKS)
        self._map = ObjectMap(self._settings, 1)
        self._memory: ObjectMemory | None = None
        # Objects loaded from disk, held until the map is created from them.
        self._remembered: tuple[Remembered, ...] | None = None
        self._remembered_in = MAP_FRAME
        self._begun = False
        self._came: deque[ObjectPageNotification] = deque(maxlen=WAITING_MAX)
        self._known: FrameTracks | None = None
        self._told: LikelyObjects | None = None
        self._told_ns = 0
        self._listeners = 0
        self._object_map = self._advertise(ObjectMapMessage, 'object_map', MAP)
        self._mapped: object = NOTHING_YET
        self._mapped_in = ''
        self._map_due_s = 0.0
        self._places = ObjectPlaces()
        self._doubts: dict[str, str] = {}
        self._page_s = 0.0
        self._wide_pages_wait = False
        self._share_timer: Timer | None = None
        self._remember = context.remember
        self._sightings = ObjectSightings(config.robot)
        self._remember_due_s = 0.0
        self._pictures: ObjectPictures | None = None
        if self._remember and context.values['memory_camera']:
            # Imported lazily so that other robots do not need an image library.
            from swarm_consensus.features.objects.node import thumbnails as object_pictures

            pictures = object_pictures.ObjectPictures(self._tracking.transforms, self._problems)
            self._match(context.values['memory_camera'], (Image, CompressedImage), pictures.take)
            self._pictures = pictures

    def begin(self, driver: Driver) -> None:
        """Start with an empty map once the saved object IDs are loaded."""
        self._begun, self._remembered = False, None
        self._memory = ObjectMemory(self._node.get_logger().warning)
        self._came.clear()
        self._wide_pages_wait = False
        self._known = self._told = None
        self._mapped = NOTHING_YET
        self._places = ObjectPlaces()
        policy = self._policies.find(self._subject)
        self._labels = None if policy is None else ObjectLabels(policy)
        self._map_due_s = time.monotonic() + EMPTY_S
        super().begin(driver)
        self._share_timer = self._node.create_timer(
            PERIOD_S,
            self._on_time,
            callback_group=self._one_by_one,
            clock=Clock(clock_type=ClockType.STEADY_TIME),
        )

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """Load the objects saved by the previous boot."""
        if self._memory is not None:
            remembered = self._memory.open(folder)
            self._remembered_in = self._memory.frame
            # Assign this last, because another thread waits for it.
            self._remembered = remembered
        return {}

    def _has_begun(self) -> bool:
        """Return whether the map is initialized; until then objects would get new IDs."""
        if not self._begun and self._remembered is not None:
            self._map = self._new_map(self._remembered, self._remembered_in)
            self._begun = True
        return self._begun

    def _new_map(self, remembered: tuple[Remembered, ...], frame: FrameName) -> ObjectMap:
        return ObjectMap(self._settings, 1, remembered, frame, self._problems)

    def end(self) -> None:
        """Stop sharing the map."""
        super().end()
        if self._share_timer is not None:
            self._node.destroy_timer(self._share_timer)
            self._share_timer = None
        if self._memory is not None:
            if self._begun:
                self._memory.save(self._map.remembered(), math.inf, self._map.frame)
            self._memory.close()
            self._memory = None

    def deliver(self, output: ObjectPageNotification | WidePagesNotification) -> None:
        """Queue a peer's page, or record whether this robot's pages are held back."""
        if isinstance(output, WidePagesNotification):
            self._wide_pages_wait = output.waiting
            return
        self._came.append(output)
        self._hasten()

    def _hasten(self) -> None:
        """Process the first page after a pause immediately; thread-safe."""
        before_s, self._page_s = self._page_s, time.monotonic()
        if self._page_s - before_s >= PERIOD_S:
            self._requests.in_turn(self._on_news, None)

    def _on_news(self, _: None) -> None:
        if self._share_timer is not None:
            self._on_time()

    def _on_camera(self, frame: str, camera: Camera) -> None:
        super()._on_camera(frame, camera)
        if self._pictures is not None:
            self._pictures.know_camera(frame, camera)

    def _on_tracks(self, known: FrameTracks) -> None:
        super()._on_tracks(known)
        self._share(known)

    def _share(self, known: FrameTracks) -> None:
        """Share the latest tracks with the other robots."""
        # Tracks in this robot's odometry frame are meaningless to other robots.
        if is_named(known.frame, 'odom'):
            topic = self._node.resolve_topic_name(self._transform_feed.topic)
            self._problems.add(PerceptionError('no_map', NO_MAP.format(topic=topic)))
            return
        self._known = known
        if not self._has_begun():
            return
        if self._tracking.view is not None:
            self._map.look(known.tracks, self._tracking.view, known.stamp_ns)
        self._tell(known)

    def _tell(self, known: FrameTracks) -> None:
        """Send the changed pages to the other robots."""
        now_ns = self._node.get_clock().now().nanoseconds
        pages = self._map.publish(known.tracks, known.stamp_ns, now_ns, self._pose())
        self._told_ns = now_ns
        if self._wide_pages_wait:
            self._problems.add(PerceptionError('old_format', OLD_FORMAT))
        if pages and self._driver is not None:
            encoded = tuple((number, encode_page(page)) for number, page in pages)
            self._driver.put(ObjectPagesUpdate(encoded))
            self._hasten()
        if self._labels is not None and self._driver is not None:
            taken_for = self._map.taken_for()
            for belief in self._labels.beliefs(known.tracks, taken_for, now_ns):
                self._driver.put(belief)

    def _pose(self) -> tuple[float, ...]:
        """Return the pose (x, y, z, heading) in the tracking frame, or () if unknown."""
        place = self._tracking.place
        return () if place is None else (*place.tolist(), 0.0)

    async def _ask_what_is_decided(self, labels: ObjectLabels, subjects: list[str]) -> None:
        for subject in subjects:
            read = functools.partial(
                DecisionReadRequest,
                subject=subject,
                from_index=1,
                count_max=1,
                linearizable=False,
                timeout_ns=DECIDED_TIMEOUT_NS,
            )
            answer = await self._ask(read)
            for decision in () if answer is None else answer.decisions:
                if labels.hear(subject, decision):
                    self._told, self._mapped = None, NOTHING_YET

    def _on_time(self) -> None:
        if not self._has_begun():
            return
        now_ns = self._node.get_clock().now().nanoseconds
        while self._came:
            came = self._came.popleft()
            try:
                page = decode_page(came.page)
                self._map.receive(came.robot, came.incarnation, came.number, page, now_ns)
            except MalformedError as error:
                self._problems.add(PerceptionError('bad_page', f'{came.robot}: {error}'))
            except PerceptionError as error:
                self._problems.add(PerceptionError(error.counter, f'{came.robot}: {error}'))
        if self._known is not None and abs(now_ns - self._told_ns) >= REPEAT_NS:
            self._tell(self._known)
        objects = self._map.objects()
        # The runtime must know an object before a user can request a task at it.
        places = self._places.news(objects, time.monotonic())
        if places is not None and self._driver is not None:
            self._driver.put(places)
        listeners = self._objects.get_subscription_count()
        # Republish for a new subscriber even if nothing has changed.
        news = objects is not self._told or listeners > self._listeners
        self._listeners = listeners
        if objects is not None and news:
            if listeners:
                self._objects.publish(
                    detections_to_serialized(objects, self._frame, *self._decided)
                )
            if objects is not self._told:
                self._told = objects
                self._warn()
        self._publish_map(objects)
        if self._memory is not None:
            self._memory.save(self._map.remembered(), time.monotonic(), self._map.frame)
        self._look_at_decisions(objects)
        self._remember_sightings(now_ns)

    def _remember_sightings(self, clock_ns: int) -> None:
        now_s = time.monotonic()
        if not self._remember or self._known is None or now_s < self._remember_due_s:
            return
        self._remember_due_s = now_s + REMEMBER_S
        seen = sightings_of(self._map, self._known.tracks, *self._decided)
        crop = functools.partial(self._pictures.crop, self._frame) if self._pictures else None
        for memory in self._sightings.take(seen, clock_ns, time.time_ns(), crop):
            for remember in self._remember:
                remember(memory)

    def _look_at_decisions(self, objects: LikelyObjects | None) -> None:
        labels, now_s = self._labels, time.monotonic()
        if labels is not None and now_s >= self._decided_due_s:
            self._decided_due_s = now_s + DECIDED_S
            subjects = labels.open(objects)
            if subjects and self._node.executor is not None:
                self._node.executor.create_task(self._ask_what_is_decided, labels, subjects)

    @property
    def _decided(self) -> tuple[Decided, ...]:
        return () if self._labels is None else (self._labels.decided,)

    @property
    def _frame(self) -> str:
        return self._tracking.frame or 'map'

    def _publish_map(self, objects: LikelyObjects | None) -> None:
        """Publish a changed map: immediately if it has subscribers, otherwise rate-limited."""
        now_s = time.monotonic()
        frame = self._frame
        if objects is self._mapped and frame == self._mapped_in:
            return
        if now_s < self._map_due_s and (
            objects is None or not self._object_map.get_subscription_count()
        ):
            return
        self._mapped, self._map_due_s = objects, now_s + LATCHED_S
        self._mapped_in = frame
        now_ns = self._node.get_clock().now().nanoseconds
        self._object_map.publish(map_to_serialized(objects, frame, now_ns, *self._decided))

    def _warn(self) -> None:
        """Warn once each time a robot is excluded from the map."""
        doubts = {each.robot: each.reason for each in self._map.doubts()}
        for robot in doubts.keys() - self._doubts.keys():
            self._node.get_logger().warning(f'objects of {robot} do not count: {doubts[robot]}')
        self._doubts = doubts
