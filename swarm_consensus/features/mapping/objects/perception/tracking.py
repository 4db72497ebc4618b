"""
Conversion of detections in sensor frames to tracks in a fixed frame.

Detections wait a limited time for missing transforms. Unusable ones are counted by reason, and the
rest are processed.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import field, replace
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats, Transform, matrix_yaw
from swarm_consensus.core.base.geometry.transforms import (
    BASE_FRAMES,
    NoTransformError,
    TransformBuffer,
    is_named,
)
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.features.mapping.objects.perception.detections import (
    Detections,
    FieldOfView,
    Walls,
    usable,
)
from swarm_consensus.features.mapping.objects.perception.own_pose import OwnPose, spread
from swarm_consensus.features.mapping.objects.perception.tracker import (
    Tracker,
    TrackerSettings,
    Tracks,
)

# Minimum intersection over union of the two volumes.
OVERLAP_MIN = 0.5
# Default size along each axis if an object's size is unknown.
SIZE_M = 0.1


def without_doubles(
    positions: Floats, sizes: Floats, scores: Sequence[Mapping[str, float]]
) -> tuple[list[int], list[Mapping[str, float]]]:
    """
    Return the index of each object's best detection, and the merged label scores.

    Detectors suppress duplicates only within each label, so one object can be "crate" and "ball".

    :param positions: [detections, 3].
    :param sizes: sizes along the same axes; 0 if unknown.
    """
    half = np.where(sizes > 0.0, sizes, SIZE_M) / 2.0
    # Axes first: numpy is slow along a last dimension of 3.
    low, high = (positions - half).T.copy(), (positions + half).T.copy()
    common = np.minimum(high[:, :, None], high[:, None]) - np.maximum(low[:, :, None], low[:, None])
    common = np.maximum(common, 0.0).prod(axis=0)
    volumes = (high - low).prod(axis=0)
    overlap = common >= OVERLAP_MIN * (volumes[:, None] + volumes - common)
    np.fill_diagonal(overlap, False)
    if not overlap.any():
        return list(range(len(scores))), list(scores)
    found: dict[int, Mapping[str, float]] = {}
    highest = [max(each.values(), default=0.0) for each in scores]
    for number in np.argsort(highest, kind='stable')[::-1].tolist():
        labels = scores[number]
        for best in found:
            # Overlapping detections with the same label are two adjacent objects.
            if overlap[number, best] and not labels.keys() & found[best].keys():
                found[best] = {**found[best], **labels}
                break
        else:
            found[number] = labels
    kept = sorted(found)
    return kept, [found[number] for number in kept]


# Fixed frames of REP 105, preferred first; robots that share a tree add a prefix.
STILL_FRAMES = ('map', 'odom')
WAITING_MAX = 50
# Maximum detections per image or scan; more would cost more than they add.
DETECTIONS_MAX = 500
# Larger values indicate a driver error, and other robots would reject them.
LABEL_CHARACTERS_MAX, SIZE_MAX_M = 256, 10_000.0
# Rotation from sensor axes (x forward, y left, z up) to optical frame axes.
TO_OPTICAL = np.array([[0.0, -1.0, 0.0], [0.0, 0.0, -1.0], [1.0, 0.0, 0.0]])
# Usable fraction of the field of view: objects cut off at the border are often missed.
WHOLE_SHARE = 0.9
# Closer objects are not expected to be detected, since depth cameras cannot measure them.
NEAR_M = 0.7
# Maximum lead of a stamp over the clock; driver and robot clocks may differ by less.
AHEAD_MAX_NS = 5 * SECOND


@value
class Look:
    """
    One sensor's detections at one instant.

    :param frame: frame of the positions.
    :param positions: [detections, 3], in m.
    :param covariances: [detections, 3, 3]; all 0 if the sensor provides none.
    :param scores: label scores, per detection.
    :param sizes: bounding box sizes in m, [detections, 3]; 0 if unknown.
    :param turns: rotation matrices from box axes to the frame, [detections, 3, 3].
    """

    frame: str
    stamp_ns: int
    positions: Floats
    covariances: Floats
    scores: Sequence[Mapping[str, float]]
    sizes: Floats
    turns: Floats


@value
class TrackingSettings:
    """
    Settings for converting detections to tracks.

    :param frame: frame of the tracks; '' selects the first of `frames` that is an ancestor of the
        sensor.
    :param frames: names of fixed frames, preferred first.
    :param wait_s: how long detections wait for their transform.
    :param deviation: default position deviation if the sensor gives none, as a fraction of the
        distance.
    :param pose_deviation: default deviation of the robot's own position in m, if no covariance is
        given.
    :param pose_turn: default deviation of the robot's heading, in rad.
    :param range_m: maximum distance at which a camera is expected to detect an object in view.
    :param existence_min: minimum persistence of a reported track.
    """

    frame: str = ''
    frames: tuple[str, ...] = STILL_FRAMES
    wait_s: float = 0.5
    deviation: float = 0.05
    pose_deviation: float = 0.05
    pose_turn: float = 0.02
    range_m: float = 5.0
    existence_min: float = 0.0
    tracker: TrackerSettings = field(default_factory=TrackerSettings)


@value
class FrameTracks:
    """The tracks after an observation, at its stamp."""

    frame: str
    stamp_ns: int
    tracks: Tracks


@value
class _Waiting:
    """
    A queued observation, without its unusable detections.

    :param complete: whether no detection was removed.
    :param awaited: frames whose next transform may allow processing.
    """

    look: Look
    complete: bool
    since_ns: int
    awaited: frozenset[str] = frozenset()


class Tracking:
    """
    Tracks the objects detected by all of a robot's sensors.

    :ivar transforms: buffer that the caller must feed from /tf and /tf_static.
    :ivar pose: the robot's pose uncertainty, which the caller must update.
    :ivar problems: detections that could not be used.
    :ivar taken: number of detections used.
    :ivar view: field of view of the newest observation; None if unknown.
    :ivar place: robot position at the newest observation; None if unknown.
    :ivar walls: those of the site, which the caller sets if the frame `map` is that of a site.
    :ivar base: x, y and heading of the robot on that site at `view`; None if unknown.
    :ivar frame: frame of the tracks; '' before the first observation.
    :ivar listener: callback for the sensor frame and all tracked detections. Their covariances
        exclude the robot's pose uncertainty.
    """

    def __init__(self, settings: TrackingSettings) -> None:
        self._settings = settings
        self._tracker = Tracker(settings.tracker)
        self._waiting: list[_Waiting] = []
        # Horizontal and vertical field of view, by camera frame.
        self._cameras: dict[str, tuple[float, float]] = {}
        self._stamp_ns = 0
        self.transforms = TransformBuffer()
        self.pose = OwnPose(settings.pose_deviation, settings.pose_turn)
        self.problems = self._tracker.problems
        self.taken = 0
        self.view: FieldOfView | None = None
        # The frame of the camera that has that view.
        self.sensor = ''
        self.place: Floats | None = None
        self.walls: Walls | None = None
        self.base: tuple[float, float, float] | None = None
        self.frame = settings.frame.lstrip('/')
        self.listener: Callable[[str, Detections], None] | None = None

    def __len__(self) -> int:
        return len(self._tracker)

    @property
    def awaited(self) -> frozenset[str]:
        """Frames whose next transform the waiting detections need."""
        return frozenset().union(*(each.awaited for each in self._waiting))

    def know_camera(self, frame: str, horizontal: float, vertical: float) -> None:
        """
        Set a camera's field of view, so that tracks missing from it can be dropped.

        :param frame: the camera's optical frame.
        :param horizontal: horizontal angle of view in rad; `vertical` is the vertical one.
        """
        self._cameras[frame.lstrip('/')] = (horizontal, vertical)

    # -- input -------------------------------------------------------------------------------------

    def add(self, look: Look, now_ns: int) -> None:
        """Queue detections; `step` converts them to tracks."""
        count = len(look.positions)
        if not look.frame:
            self._refuse(PerceptionError('no_frame', 'detections without a frame_id'), count)
        elif look.stamp_ns <= 0:
            self._refuse(PerceptionError('no_stamp', 'detections without a stamp'), count)
        elif len(self._waiting) >= WAITING_MAX:
            text = f'{WAITING_MAX} messages wait for a transform already'
            self._refuse(PerceptionError('no_transform', text), count)
        else:
            left = self._usable(look)
            complete = len(left.positions) == count
            if complete or len(left.positions):
                self._waiting.append(_Waiting(left, complete, now_ns))

    def _refuse(self, error: PerceptionError, count: int) -> None:
        # Count empty messages too, since they show that nothing was in view.
        self.problems.add(error, max(count, 1))

    def _usable(self, look: Look) -> Look:
        """Remove invalid detections and fill in missing covariances."""
        covariances = look.covariances
        unknown = ~covariances.any(axis=(1, 2))
        if unknown.any():
            distances = np.linalg.norm(look.positions[unknown], axis=1)
            if any(is_named(look.frame, name) for name in STILL_FRAMES):
                # In a fixed frame, a position near the origin need not be near the sensor.
                distances = np.maximum(distances, self._settings.range_m)
            away = self._settings.deviation * distances
            covariances = covariances.copy()
            covariances[unknown] = away[:, None, None] ** 2 * np.eye(3)
        placed = np.flatnonzero(look.positions.any(axis=1))
        if len(placed) < len(look.positions):
            text = 'a position is all 0: the driver has not measured it'
            self._refuse(PerceptionError('bad_position', text), len(look.positions) - len(placed))
        good, problem = usable(look.positions[placed], covariances[placed])
        if problem is not None:
            self._refuse(problem, int((~good).sum()))
        which = []
        for place in placed[good].tolist():
            longest = max(map(len, look.scores[place]), default=0)
            if longest > LABEL_CHARACTERS_MAX:
                text = f'a label has {longest} characters, at most {LABEL_CHARACTERS_MAX} will do'
                self._refuse(PerceptionError('bad_label', text), 1)
            elif all(0.0 <= score < math.inf for score in look.scores[place].values()):
                which.append(place)
            else:
                text = f'a detection has the scores {dict(look.scores[place])}'
                self._refuse(PerceptionError('bad_score', text), 1)
        if len(which) > DETECTIONS_MAX:
            text = f'{len(which)} detections at once; the best {DETECTIONS_MAX} are used'
            self._refuse(PerceptionError('too_many', text), len(which) - DETECTIONS_MAX)
            which.sort(key=lambda place: -max(look.scores[place].values(), default=0.0))
            which = sorted(which[:DETECTIONS_MAX])
        return replace(
            look,
            positions=look.positions[which],
            covariances=covariances[which],
            scores=[look.scores[each] for each in which],
            sizes=np.where(look.sizes <= SIZE_MAX_M, look.sizes, 0.0)[which],
            turns=look.turns[which],
        )

    # -- output ------------------------------------------------------------------------------------

    def step(self, now_ns: int) -> FrameTracks | None:
        """Process queued detections; return the tracks if they were updated, else None."""
        if self._stamp_ns > now_ns + AHEAD_MAX_NS:
            self._stamp_ns = 0  # a simulation or recording restarted
        waiting, self._waiting = self._waiting, []
        changed = False
        for each in waiting:
            count = len(each.look.positions)
            waited_s = (now_ns - each.since_ns) / SECOND
            try:
                problem = self._take(each, now_ns)
            except PerceptionError as error:
                awaited = error.awaited if isinstance(error, NoTransformError) else frozenset()
                if awaited and 0.0 <= waited_s < self._settings.wait_s:
                    self._waiting.append(replace(each, awaited=awaited))
                else:
                    self._refuse(error, count)
                continue
            if problem is None:
                changed = True
                self.taken += count
                self._stamp_ns = max(self._stamp_ns, each.look.stamp_ns)
        if not changed:
            return None
        tracks = self._tracker.tracks(self._stamp_ns, self._settings.existence_min)
        return FrameTracks(self.frame, self._stamp_ns, tracks)

    def _take(self, waiting: _Waiting, now_ns: int) -> PerceptionError | None:
        """
        Track the detections; return the tracker's error, which is already counted.

        :raises PerceptionError: the sensor pose is unknown.
        """
        look = waiting.look
        sensor = look.frame.lstrip('/')
        frame = self._frame_above(sensor)
        pose = self.transforms.lookup(frame, sensor, look.stamp_ns)
        pivot = self._base(frame, sensor, look.stamp_ns, pose)
        view = self._view(frame, sensor, look.stamp_ns, pose) if waiting.complete else None
        self.view, self.place = view, pivot
        self.sensor = sensor
        positions = pose.apply(look.positions)
        covariances = pose.rotation @ look.covariances @ pose.rotation.T
        origin = None if pivot is None else pose.translation
        own = self.pose.covariance(frame)
        if pivot is None:
            own = np.where(np.arange(6) < 3, own, 0.0) * (np.arange(6) < 3)[:, None]
            pivot = pose.translation
        deviation = math.sqrt(np.diagonal(own)[:3].max())
        if deviation > self._settings.tracker.deviation_max:
            raise PerceptionError(
                'lost', f'the robot knows its own position in {frame} only to {deviation:.3g} m'
            )
        own_spread = spread(positions, pivot, own)
        # Compute the box extent along each axis from its second moments.
        turned = (pose.rotation @ look.turns) ** 2
        sizes = np.sqrt((turned @ (look.sizes**2)[..., None])[..., 0])
        if frame != self.frame:
            self._tracker.forget()
            self.frame = frame
        kept, scores = without_doubles(positions, sizes, look.scores)
        detections = Detections(
            look.stamp_ns, positions[kept], covariances[kept], scores, sizes[kept], view, origin
        )
        tracked = replace(detections, covariances=(covariances + own_spread)[kept])
        problem = self._tracker.update(tracked, now_ns)
        if problem is None and self.listener is not None:
            self.listener(sensor, detections)
        return problem

    def _frame_above(self, sensor: str) -> str:
        """Return the frame for tracks: the current one, unless a map frame has appeared."""
        names = self._settings.frames
        best = names[0]
        if self._settings.frame:
            return self.frame
        above = self.transforms.path_to_root(sensor)
        if is_named(self.frame, best):
            # The robot may have moved to another map, such as that of the next floor.
            maps = [frame for frame in above if is_named(frame, best)]
            return self.frame if self.frame in maps or not maps else maps[0]
        for name in names:
            for frame in above:
                if is_named(frame, name):
                    return frame if name == best or not self.frame else self.frame
        raise NoTransformError(
            f'no frame {" or ".join(names)} above {sensor}, only {" -> ".join(reversed(above))} on '
            f'{self.transforms.topics}: publish where the robot is, or set tracks_frame',
            {above[-1]},
        )

    def _base(self, frame: str, sensor: str, stamp_ns: int, pose: Transform) -> Floats | None:
        """
        Return the position of the robot's base, or else of the sensor.

        Return None if a driver reports positions in a fixed frame, since the position is then
        unknown.
        """
        if sensor == frame or any(is_named(sensor, name) for name in STILL_FRAMES):
            return None
        return (self._base_pose(frame, sensor, stamp_ns) or pose).translation

    def _base_pose(self, frame: str, sensor: str, stamp_ns: int) -> Transform | None:
        for above in self.transforms.path_to_root(sensor):
            if any(is_named(above, name) for name in BASE_FRAMES):
                return self.transforms.lookup(frame, above, stamp_ns)
        return None

    def _view(self, frame: str, sensor: str, stamp_ns: int, pose: Transform) -> FieldOfView | None:
        """Return the field of view, or None if the observing camera is unknown."""
        if sensor not in self._cameras:
            # Some drivers report positions in the robot's frame.
            if len(self._cameras) != 1:
                return None
            (sensor,) = self._cameras
            pose = self.transforms.lookup(frame, sensor, stamp_ns)
        horizontal, vertical = self._cameras[sensor]
        walls, self.base = None if is_named(frame, 'odom') else self.walls, None
        if walls is not None and (base := self._base_pose(frame, sensor, stamp_ns)):
            x, y, _ = base.translation.tolist()
            self.base = x, y, matrix_yaw(base.rotation)
        return FieldOfView(
            pose.translation,
            pose.rotation @ TO_OPTICAL,
            WHOLE_SHARE * horizontal,
            WHOLE_SHARE * vertical,
            self._settings.range_m,
            NEAR_M,
            walls,
        )
