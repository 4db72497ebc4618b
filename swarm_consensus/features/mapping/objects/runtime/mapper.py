"""
Orchestration of the object map on one robot, without ROS, clocks or files.

Matching takes longer than a step of the Raft loop may, so the caller drives this beside the loop.
Only `deliver` may be called from the loop's thread. `now_ns` is the time of the sensors, which may
be simulated; `now_s` is steady time.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
import math

from swarm_consensus.core.base.geometry.rigid import matrix_yaw
from swarm_consensus.core.base.geometry.transforms import BASE_FRAMES, is_named
from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionReadRequest
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.mapping.objects.landmarks.localization import (
    LocalizationResult,
    OdometryLook,
)
from swarm_consensus.features.mapping.objects.landmarks.slam import SlamSettings
from swarm_consensus.features.mapping.objects.map.alignment import Alignment
from swarm_consensus.features.mapping.objects.map.frames import MAP_FRAME, FrameName
from swarm_consensus.features.mapping.objects.map.identities import Remembered
from swarm_consensus.features.mapping.objects.map.matching import LikelyObjects, Matched
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings
from swarm_consensus.features.mapping.objects.messages import ObjectPageNotification
from swarm_consensus.features.mapping.objects.perception.detections import Detections
from swarm_consensus.features.mapping.objects.perception.tracking import FrameTracks, Tracking
from swarm_consensus.features.mapping.objects.runtime.localization import (
    MapLocalizer,
    Submit,
    run_now,
)
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing
from swarm_consensus.features.mapping.recall.protocol.messages import Memory
from swarm_consensus.features.mapping.recall.store.sightings import ObjectSighting, ObjectSightings

MAP = 'map'
WAITING_MAX, STAMPS_MAX = 2_000, 200
# Intervals for polling the decisions on objects, and for storing sightings as memories.
DECIDED_S, REMEMBER_S = 1.0, 1.0
# Period of `map` -> `odom`, and how far it is future-dated so that detections need not wait for it.
BROADCAST_S, AHEAD_NS = 0.1, SECOND // 5
# Another publisher of that transform counts as stopped after this much silence.
SILENT_NS = 10 * SECOND
NO_MAP = (
    'the tracks of this robot are not shared: {topic} has no `map` above `odom`. Start a '
    'localization, or set `map_from_objects: true`; in `swarm sim` set '
    '`simulation: {{map_frame: map}}`'
)


@dataclass(slots=True)
class MapperEffects:
    """
    Result of one step.

    :param inputs: pages, label beliefs and object positions for the runtime. Pass them on before
        publishing `objects`: the runtime must know an object before a user requests a task at it.
    :param objects: the map; the same instance for as long as it is unchanged.
    :param matched: the tracks behind `objects`.
    :param subjects: subjects to read with `decision_request`, for `sharing.labels.hear`.
    :param located: a new estimate of the robot's pose.
    :param transform: stamp and value of `map` -> `odom`, if it is due.
    """

    inputs: list[Input] = field(default_factory=list)
    objects: LikelyObjects | None = None
    matched: Matched | None = None
    subjects: list[str] = field(default_factory=list)
    located: LocalizationResult | None = None
    transform: tuple[int, Alignment] | None = None
    infos: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)


def decision_request(subject: str, key: int) -> DecisionReadRequest:
    """Return the request that reads the local decision on an object's label."""
    return DecisionReadRequest(key, subject, 1, count_max=1, linearizable=False, timeout_ns=SECOND)


class ObjectMapper:
    """
    Connects a robot's tracking, the shared map and, optionally, localization by objects.

    :param tracking: the caller feeds it detections and transforms, and passes its tracks to `take`.
    :param policy: policy of the subject that decides the labels, if any.
    :param slam: settings of the localization; None if the robot already has a `map` frame.
    :param tf_topic: returns the topic of the robot's transforms, for error messages.
    :ivar own_stamps: stamps of the recent `map` -> `odom` transforms of this mapper.
    """

    def __init__(
        self,
        settings: MapSettings,
        tracking: Tracking,
        problems: Problems,
        policy: Policy | None = None,
        slam: SlamSettings | None = None,
        tf_topic: Callable[[], str] = lambda: '/tf',
    ) -> None:
        self._settings, self._policy, self._slam = settings, policy, slam
        self._tracking, self._problems, self._tf_topic = tracking, problems, tf_topic
        self._sightings = ObjectSightings(settings.robot)
        self._doubted: set[str] = set()
        self._decided_due_s = self._remember_due_s = self._broadcast_s = -math.inf
        self.own_stamps: deque[int] = deque(maxlen=STAMPS_MAX)
        if slam is not None:
            tracking.listener = self._on_look
        self.reset()

    def reset(self) -> None:
        """Forget the map, and queue all input until `start`."""
        self.is_started = False
        self._pages: deque[ObjectPageNotification] = deque(maxlen=WAITING_MAX)
        self._seen: FrameTracks | None = None
        self._objects: LikelyObjects | None = None
        self._other_publisher = ''
        self._create((), MAP_FRAME, run_now)

    def start(
        self,
        remembered: Sequence[Remembered] = (),
        frame: FrameName = MAP_FRAME,
        submit: Submit = run_now,
    ) -> None:
        """Start with the objects of the previous boot, which keep their IDs."""
        sharing, localizer = self.sharing, self._localizer
        self._create(remembered, frame, submit)
        self.sharing.latest, self.is_started = sharing.latest, True
        if localizer is not None and self._localizer is not None:
            self._localizer.looks = localizer.looks

    def _create(self, remembered: Sequence[Remembered], frame: FrameName, submit: Submit) -> None:
        self.sharing = MapSharing(
            self._settings, 1, remembered, frame, policy=self._policy, problems=self._problems
        )
        robot, slam = self._settings.robot, self._slam
        self._localizer = None if slam is None else MapLocalizer(robot, self.sharing, slam, submit)

    # -- input -------------------------------------------------------------------------------------

    def deliver(self, output: ObjectPageNotification) -> None:
        """Queue a peer's page; thread-safe."""
        self._pages.append(output)

    def take(self, known: FrameTracks, now_ns: int) -> list[Input]:
        """Take the tracks after an observation; return the inputs for the runtime."""
        if self._localizer is not None:
            self._seen = known
        elif is_named(known.frame, 'odom'):
            # Tracks in this robot's odometry frame are meaningless to other robots.
            self._problems.add(PerceptionError('no_map', NO_MAP.format(topic=self._tf_topic())))
        elif not self.is_started:
            self.sharing.latest = (known.tracks, known.stamp_ns)
        else:
            self._update_sharing()
            return self.sharing.share(known.tracks, known.stamp_ns, now_ns, self._tracking.view)
        return []

    def _update_sharing(self) -> None:
        if self._localizer is None:
            place = self._tracking.place
            self.sharing.pose = () if place is None else (*place.tolist(), 0.0)

    def _on_look(self, sensor: str, detections: Detections) -> None:
        """Queue detections for the localization, together with the robot's odometry pose."""
        assert self._localizer is not None
        transforms, odom = self._tracking.transforms, self._tracking.frame
        above = transforms.path_to_root(sensor)
        bases = [each for name in BASE_FRAMES for each in above if is_named(each, name)]
        if not bases and sensor == odom:
            text = (
                f'detections in {odom} do not say where the robot was, so map_from_objects cannot '
                'use them: publish them in the frame of the sensor'
            )
            self._problems.add(PerceptionError('no_robot', text))
            return
        base = transforms.lookup(odom, (bases or [sensor])[0], detections.stamp_ns)
        heading = matrix_yaw(base.rotation)
        self._localizer.looks.append(OdometryLook(detections, base.translation[:2], heading))

    # -- output ------------------------------------------------------------------------------------

    def step(self, now_ns: int, now_s: float) -> MapperEffects:
        """Process the queued input; call this periodically after `start`."""
        effects, sharing = MapperEffects(), self.sharing
        self._update_sharing()
        if self._localizer is not None:
            self._localize(self._localizer, now_ns, now_s, effects)
        while self._pages:
            sharing.receive(self._pages.popleft(), now_ns)
        effects.inputs += sharing.step(now_ns, now_s)
        matched = effects.matched = sharing.map.matched()
        objects = effects.objects = None if matched is None else matched.objects
        if objects is not None and objects is not self._objects:
            # Warn once each time a robot is excluded from the map.
            doubts = {each.robot: each.reason for each in sharing.map.doubts()}
            for robot in sorted(doubts.keys() - self._doubted):
                effects.warnings.append(f'objects of {robot} do not count: {doubts[robot]}')
            self._objects, self._doubted = objects, set(doubts)
        if now_s >= self._decided_due_s:
            self._decided_due_s = now_s + DECIDED_S
            effects.subjects = sharing.labels.open(objects)
            if update := sharing.labels.in_use(objects):
                effects.inputs.append(update)
        return effects

    def _localize(
        self, localizer: MapLocalizer, now_ns: int, now_s: float, effects: MapperEffects
    ) -> None:
        before, was_aligned = localizer.located, localizer.is_aligned
        effects.inputs += localizer.step(now_ns, now_s, self._seen, self._tracking.view)
        located = localizer.located
        effects.located = None if located is before else located
        if localizer.is_aligned != was_aligned:
            aligned = f'this robot knows where it is in {MAP}'
            effects.infos.append(localizer.status if was_aligned else aligned)
        way = None if located is None else located.way
        if way is None or now_s - self._broadcast_s < BROADCAST_S:
            return
        self._broadcast_s, stamp_ns = now_s, now_ns + AHEAD_NS
        before_text, self._other_publisher = self._other_publisher, self._conflict(now_ns)
        if self._other_publisher:
            if self._other_publisher != before_text:
                effects.warnings.append(self._other_publisher)
        # The stamp repeats while a simulation is paused.
        elif not self.own_stamps or self.own_stamps[-1] != stamp_ns:
            self.own_stamps.append(stamp_ns)
            effects.transform = (stamp_ns, way)

    def _conflict(self, now_ns: int) -> str:
        """Return a warning if another node publishes the one parent of `odom` (REP 105), or ''."""
        transforms, odom = self._tracking.transforms, self._tracking.frame
        above, newest_ns = transforms.path_to_root(odom), transforms.newest_ns([odom])
        if len(above) < 2 or (newest_ns is not None and now_ns - newest_ns > SILENT_NS):
            return ''
        return (
            f'something else publishes {above[1]} -> {odom}, so this node does not publish '
            f'{MAP} -> {odom}; if this robot has a localization, use `objects` in place of '
            '`map_from_objects`'
        )

    def memories(
        self,
        now_ns: int,
        now_s: float,
        unix_ns: int,
        picture: Callable[[ObjectSighting], bytes] | None = None,
    ) -> list[Memory]:
        """Return new memories of what this robot saw; `picture` returns a JPEG of an object."""
        if self.sharing.latest is None or now_s < self._remember_due_s:
            return []
        self._remember_due_s = now_s + REMEMBER_S
        return self._sightings.take(self.sharing.sightings(), now_ns, unix_ns, picture)

    @property
    def frame(self) -> str:
        """Frame of the map; '' while a robot without a `map` frame knows no common frame."""
        if self._localizer is None:
            return self._tracking.frame or MAP
        return MAP if self._localizer.is_aligned or self.sharing.map.objects() is not None else ''

    def diagnostics(self) -> dict[str, str]:
        """Return the diagnostic values of the localization."""
        if self._localizer is None:
            return {}
        is_conflict = self._localizer.is_aligned and self._other_publisher
        conflict = {'transform': self._other_publisher} if is_conflict else {}
        return {MAP: self._localizer.status, **conflict}
