"""
From boxes in the images of a robot to objects with a place, by a depth camera, a lidar, the ground
or their size.

The transforms and the measurement of an image are collected while the detector runs, so it may take
any time. Boxes wait here for data that is still on its way, for a bounded time. What cannot be
located is counted with its reason.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from enum import Enum
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.perception.camera import Camera
from swarm_consensus.perception.errors import PerceptionError, Problems
from swarm_consensus.perception.places import (
    Answer,
    Noise,
    Place,
    from_cloud,
    from_depth,
    from_ground,
    from_scan,
    from_size,
)
from swarm_consensus.perception.rigid import Transform
from swarm_consensus.perception.sighting import CameraView
from swarm_consensus.perception.surfaces import DepthPicture
from swarm_consensus.perception.transforms import (
    BASE_FRAMES,
    NoTransformError,
    TransformBuffer,
    is_named,
)
from swarm_consensus.protocols.values import value

Floats = NDArray[np.float64]

SECOND = 1_000_000_000
WAITING_MAX = 50
# How far the stamps of a picture and of its depth or scan may be apart.
APART_MAX_NS = SECOND // 10
# Limits of the measurements that are kept for images that have not reached the detector yet.
KEPT_MAX, KEPT_BYTES_MAX = 300, 128 * 2**20
# A stamp so far behind the previous one: a simulation or a recording restarted.
RESTART_NS = 2 * SECOND
# Two cameras that are no further apart see the same pixels.
SAME_PLACE_M = 0.002


class Way(Enum):
    """What tells how far a thing is."""

    DEPTH = 'depth'
    SCAN = 'scan'
    CLOUD = 'cloud'
    GROUND = 'ground'
    SIZE = 'size'


# How it is counted and called if nothing was measured at the time of a picture.
MISSING = {
    Way.DEPTH: ('no_depth_picture', 'depth image'),
    Way.SCAN: ('no_scan', 'scan'),
    Way.CLOUD: ('no_cloud', 'point cloud'),
}


@value
class Boxes:
    """
    What a detector found in one picture.

    :param frame: of the camera.
    :param corners: x_min, y_min, x_max, y_max in pixels of the picture, shape (n, 4).
    :param scores: shape (n,).
    """

    frame: str
    stamp_ns: int
    corners: Floats
    scores: Sequence[float]
    labels: Sequence[str]


@value
class Measured:
    """
    A depth image, scan or point cloud.

    :param read: returns a DepthPicture, or points in `frame`, shape (n, 3); raises PerceptionError.
        Only what is needed is read.
    :param size: of the message, in bytes.
    """

    frame: str
    stamp_ns: int
    read: Callable[[], DepthPicture | Floats]
    size: int = 0


@value
class LocatingSettings:
    """
    How boxes become places.

    :param frame: with z up, fixed to the robot; '': base_footprint, or else base_link.
    :param ground_z: height of the ground in it, in m.
    :param heights: of things in m, by label, for Way.SIZE.
    :param rounded: labels of things that touch the ground under their middle, for Way.GROUND.
    :param wait_s: how long boxes wait for depth, scan or transform.
    :param topic: of the measurements, for error messages; `camera_topic` that of the calibration.
    """

    way: Way
    frame: str = ''
    ground_z: float = 0.0
    heights: Mapping[str, float] = field(default_factory=dict)
    rounded: frozenset[str] = frozenset()
    noise: Noise = field(default_factory=Noise)
    wait_s: float = 0.5
    topic: str = 'places_topic'
    camera_topic: str = 'camera_info'


@value
class Located:
    """
    Things of one picture in the frame of its camera.

    :param up: takes the axes of the robot, along which the sizes are, into that frame.
    """

    frame: str
    stamp_ns: int
    places: Sequence[Place]
    scores: Sequence[float]
    labels: Sequence[str]
    up: Floats


class _MayComeError(PerceptionError):
    """Something is missing that may still be on its way."""


@dataclass(slots=True)
class _Context:
    """
    The data that belongs to one image, filled in as it arrives.

    :param level: the frame of the robot in which `view` is.
    :param to_level: takes the points of a scan or cloud into that frame.
    """

    frame: str
    stamp_ns: int
    level: str = ''
    view: CameraView | None = None
    measured: Measured | None = None
    to_level: Transform | None = None


@dataclass(slots=True)
class _Waiting:
    boxes: Boxes
    context: _Context
    since_ns: int
    awaited: frozenset[str] = frozenset()


class Locating:
    """
    The places of what the cameras of a robot see.

    :ivar transforms: to be fed with /tf and /tf_static.
    :ivar problems: boxes and pictures that are no good input.
    :ivar unseen: things whose distance nothing tells, as happens all the time.
    :ivar taken: how many things could be located.
    :ivar warning: an assumption that the places depend on, and that the user should confirm.
    """

    def __init__(self, settings: LocatingSettings) -> None:
        self._settings = settings
        self._waiting: list[_Waiting] = []
        self._cameras: dict[str, Camera] = {}
        self._measured: list[Measured] = []
        self._expected: _Context | None = None
        self.transforms = TransformBuffer()
        self.problems, self.unseen = Problems(), Problems()
        self.taken = 0
        self.warning = ''

    @property
    def waits(self) -> bool:
        """Return whether boxes wait for something."""
        return bool(self._waiting)

    @property
    def awaited(self) -> frozenset[str]:
        """Frames for whose next transform boxes wait."""
        return frozenset().union(*(each.awaited for each in self._waiting))

    def know_camera(self, frame: str, camera: Camera) -> None:
        """Take the calibration of a camera."""
        self._cameras[frame.lstrip('/')] = camera

    def measure(self, measured: Measured) -> None:
        """Take a depth image, scan or point cloud."""
        kept = self._measured
        if kept and measured.stamp_ns < kept[-1].stamp_ns - RESTART_NS:
            kept.clear()
        kept.append(measured)
        self.collect()
        size = sum(each.size for each in kept)
        # Two are needed to choose the nearer one, however large they are.
        while len(kept) > KEPT_MAX or (size > KEPT_BYTES_MAX and len(kept) > 2):
            size -= kept.pop(0).size

    def expect(self, frame: str, stamp_ns: int) -> None:
        """Keep the data that belongs to the image on which the detector starts."""
        self._expected = _Context(frame.lstrip('/'), stamp_ns)
        self.collect()

    def collect(self) -> None:
        """Set aside the data that has arrived for that image; to be called now and then."""
        if self._expected is not None:
            # `step` tries again when the boxes have come, and reports the error then.
            with suppress(PerceptionError):
                self._find_view(self._expected)
                self._find_measured(self._expected, patient=True)

    def _drop_before(self, stamp_ns: int) -> None:
        while self._measured and self._measured[0].stamp_ns < stamp_ns:
            self._measured.pop(0)

    def add(self, boxes: Boxes, now_ns: int) -> None:
        """Take what was found in a picture; `step` locates it."""
        context = self._expected
        image = (boxes.frame.lstrip('/'), boxes.stamp_ns)
        if context is not None and (context.frame, context.stamp_ns) == image:
            self._expected = None
        else:
            context = _Context(*image)
        if len(self._waiting) >= WAITING_MAX:
            text = f'{WAITING_MAX} pictures wait for depth or transforms already'
            self.problems.add(PerceptionError('too_many', text), max(len(boxes.corners), 1))
        else:
            self._waiting.append(_Waiting(boxes, context, now_ns))

    def step(self, now_ns: int) -> list[Located]:
        """Return what could be located since the last call, a picture without things too."""
        waiting, self._waiting = self._waiting, []
        found = []
        for each in waiting:
            waited_s = (now_ns - each.since_ns) / SECOND
            patient = 0.0 <= waited_s < self._settings.wait_s
            try:
                found.append(self._locate(each.boxes, each.context, patient))
            except PerceptionError as error:
                awaited = error.awaited if isinstance(error, NoTransformError) else frozenset()
                if patient and (awaited or isinstance(error, _MayComeError)):
                    each.awaited = awaited
                    self._waiting.append(each)
                else:
                    self.problems.add(error, max(len(each.boxes.corners), 1))
        if waiting:
            # Boxes come in the order of their pictures.
            oldest_ns = min(each.boxes.stamp_ns for each in self._waiting or waiting[-1:])
            self._drop_before(oldest_ns - APART_MAX_NS)
        return found

    def _locate(self, boxes: Boxes, context: _Context, patient: bool) -> Located:
        view = self._find_view(context)
        up = view.pose.rotation.T
        places, scores, labels = [], [], []
        if len(boxes.corners):
            self._find_measured(context, patient)
            answers = self._answers(boxes, view, context)
            for answer, score, label in zip(answers, boxes.scores, boxes.labels, strict=True):
                if isinstance(answer, PerceptionError):
                    bad = answer.counter.startswith('bad_')
                    (self.problems if bad else self.unseen).add(answer)
                    continue
                position = view.pose.inverse().apply(answer.position)
                places.append(Place(position, up @ answer.covariance @ up.T, answer.size))
                scores.append(score)
                labels.append(label)
        self.taken += len(places)
        return Located(boxes.frame, boxes.stamp_ns, places, scores, labels, up)

    def _answers(self, boxes: Boxes, view: CameraView, context: _Context) -> list[Answer]:
        settings = self._settings
        corners, noise = boxes.corners, settings.noise
        if settings.way is Way.GROUND:
            rounded = [n for n, label in enumerate(boxes.labels) if label in settings.rounded]
            return from_ground(view, corners, settings.ground_z, noise, rounded)
        if settings.way is Way.SIZE:
            heights = [settings.heights.get(label, math.nan) for label in boxes.labels]
            return from_size(view, corners, heights, noise)
        assert context.measured is not None
        data = context.measured.read()
        if isinstance(data, DepthPicture):
            return from_depth(view, corners, data, noise)
        assert context.to_level is not None
        locate = from_scan if settings.way is Way.SCAN else from_cloud
        return locate(view, corners, context.to_level.apply(data), noise)

    def _find_view(self, context: _Context) -> CameraView:
        """Fill in the calibration and the pose of the camera."""
        if context.view is None:
            camera = self._cameras.get(context.frame)
            if camera is None:
                only = f', only of: {", ".join(self._cameras)}' if self._cameras else ''
                raise _MayComeError(
                    'no_camera_info',
                    f'no camera_info of {context.frame or "an image without a frame_id"} came'
                    f'{only} on {self._settings.camera_topic}',
                )
            context.level = self._level_frame(context.frame)
            pose = self.transforms.lookup(context.level, context.frame, context.stamp_ns)
            context.view = CameraView(camera, pose)
        return context.view

    def _find_measured(self, context: _Context, patient: bool) -> None:
        """Fill in the depth image, scan or cloud, if the way needs one."""
        if self._settings.way not in MISSING:
            return
        if context.measured is None:
            context.measured = self._nearest(context.stamp_ns, patient)
        if self._settings.way is Way.DEPTH:
            self._check_registered(context, context.measured)
        elif context.to_level is None:
            context.to_level = self._then(context, context.measured)

    def _nearest(self, stamp_ns: int, patient: bool) -> Measured:
        """
        Return the measurement of a time.

        :param patient: whether to wait for a better one.
        """
        counter, name = MISSING[self._settings.way]
        topic = self._settings.topic
        if not self._measured:
            raise _MayComeError(counter, f'no {name} of the time of the image came on {topic}')
        nearest = min(self._measured, key=lambda each: abs(each.stamp_ns - stamp_ns))
        apart_ns = abs(nearest.stamp_ns - stamp_ns)
        if apart_ns and patient and self._measured[-1].stamp_ns < stamp_ns:
            raise _MayComeError(counter, 'the next may be nearer')
        if apart_ns > APART_MAX_NS:
            raise PerceptionError(
                counter,
                f'the nearest {name} on {topic} was taken {apart_ns / SECOND:.3g} s before or '
                f'after the image, more than {APART_MAX_NS / SECOND:g} s',
            )
        return nearest

    def _then(self, context: _Context, measured: Measured) -> Transform:
        """Return what takes measured points to where the robot was at the time of the image."""
        lookup, level = self.transforms.lookup, context.level
        for still in self.transforms.above(level):
            if is_named(still, 'odom'):
                moved = lookup(still, measured.frame, measured.stamp_ns)
                return lookup(still, level, context.stamp_ns).inverse().after(moved)
        return lookup(level, measured.frame, context.stamp_ns)

    def _check_registered(self, context: _Context, measured: Measured) -> None:
        """Refuse depth that another camera sees than that of the picture."""
        sensor, other = context.frame, measured.frame.lstrip('/')
        if sensor == other:
            return
        apart = self.transforms.lookup(sensor, other, context.stamp_ns).translation
        if float(np.linalg.norm(apart)) > SAME_PLACE_M:
            raise PerceptionError(
                'bad_depth',
                f'the depth picture is seen from {other} and the picture from {sensor}: take the '
                'depth that is registered to the picture (depth_registered, '
                'aligned_depth_to_color)',
            )

    def _level_frame(self, sensor: str) -> str:
        if self._settings.frame:
            return self._settings.frame.lstrip('/')
        above = self.transforms.above(sensor)
        for name in BASE_FRAMES:
            for frame in above:
                if is_named(frame, name):
                    return self._on_ground(frame) if self._settings.way is Way.GROUND else frame
        raise NoTransformError(
            f'no frame base_footprint or base_link above {sensor}, only '
            f'{" -> ".join(reversed(above))} on {self.transforms.topics}: publish where the camera '
            'is on the robot, or set places_frame',
            {above[-1]},
        )

    def _on_ground(self, base: str) -> str:
        """Return the frame whose origin is on the floor, and warn if that is an assumption."""
        self.warning = ''
        if is_named(base, 'base_footprint') or self._settings.ground_z:
            return base
        # Many robots have base_footprint below base_link in the tree, so not above the camera.
        footprint = base.removesuffix('base_link') + 'base_footprint'
        if base in self.transforms.above(footprint):
            return footprint
        self.warning = (
            f'there is no {footprint}, so the floor is assumed at the height of {base}, and places '
            'are too near if it is lower: set places_ground to its z, or confirm the height with '
            f'places_frame: {base}'
        )
        return base
