"""
Locating of image detections using a depth camera, a lidar, the ground plane or object size.

The transforms and measurement for an image are collected while the detector runs, so the detector
may be arbitrarily slow. Boxes wait a limited time for missing data. Boxes that cannot be located
are counted by reason.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from enum import Enum
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats, Transform
from swarm_consensus.core.base.geometry.transforms import (
    BASE_FRAMES,
    NoTransformError,
    TransformBuffer,
    is_named,
)
from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.inference.places.camera import Camera
from swarm_consensus.inference.places.places import (
    Answer,
    Noise,
    Place,
    from_cloud,
    from_depth,
    from_ground,
    from_scan,
    from_size,
)
from swarm_consensus.inference.places.sighting import CameraView
from swarm_consensus.inference.places.surfaces import DepthPicture

WAITING_MAX = 50
# Maximum stamp difference between an image and its depth image or scan.
APART_MAX_NS = SECOND // 10
# Buffer limits for measurements whose images have not reached the detector yet.
KEPT_MAX = 300
KEPT_BYTES_MAX = 128 * 2**20
# A stamp this far behind the previous one means that a simulation or recording restarted.
RESTART_NS = 2 * SECOND
# Cameras within this distance of each other count as registered.
SAME_PLACE_M = 0.002


class RangeSource(Enum):
    """Method for determining the distance of an object."""

    DEPTH = 'depth'
    SCAN = 'scan'
    CLOUD = 'cloud'
    GROUND = 'ground'
    SIZE = 'size'


# Counter and display name used when an image has no matching measurement.
MISSING = {
    RangeSource.DEPTH: ('no_depth_picture', 'depth image'),
    RangeSource.SCAN: ('no_scan', 'scan'),
    RangeSource.CLOUD: ('no_cloud', 'point cloud'),
}


@value
class ImageBoxes:
    """
    The detections in one image.

    :param frame: camera frame.
    :param corners: x_min, y_min, x_max, y_max in image pixels, shape (n, 4).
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

    :param read: lazily decodes a DepthPicture, or points in `frame` of shape (n, 3); raises
        PerceptionError.
    :param size: message size, in bytes.
    """

    frame: str
    stamp_ns: int
    read: Callable[[], DepthPicture | Floats]
    size: int = 0


@value
class LocatingSettings:
    """
    Settings for converting boxes to 3D positions.

    :param frame: robot-fixed frame with z up; '' selects base_footprint, or else base_link.
    :param ground_z: ground height in that frame, in m.
    :param heights: object heights in m by label, for Way.SIZE.
    :param rounded: labels of objects that touch the ground below their centre, for Way.GROUND.
    :param wait_s: how long boxes wait for depth, scan or transform.
    :param topic: measurement topic, for error messages; `camera_topic` is the calibration topic.
    """

    way: RangeSource
    frame: str = ''
    ground_z: float = 0.0
    heights: Mapping[str, float] = field(default_factory=dict)
    rounded: frozenset[str] = frozenset()
    noise: Noise = field(default_factory=Noise)
    wait_s: float = 0.5
    topic: str = 'places_topic'
    camera_topic: str = 'camera_info'


@value
class LocatedBoxes:
    """
    The located objects of one image, in its camera frame.

    :param up: rotation from the robot's axes, along which sizes are given, to the camera frame.
    """

    frame: str
    stamp_ns: int
    places: Sequence[Place]
    scores: Sequence[float]
    labels: Sequence[str]
    up: Floats


class _DataPendingError(PerceptionError):
    """Required data is missing but may still arrive."""


@dataclass(slots=True)
class _Context:
    """
    The data that belongs to one image, filled in as it arrives.

    :param level: robot frame in which `view` is expressed.
    :param to_level: transform from the scan or cloud frame to `level`.
    """

    frame: str
    stamp_ns: int
    level: str = ''
    view: CameraView | None = None
    measured: Measured | None = None
    to_level: Transform | None = None


@dataclass(slots=True)
class _Waiting:
    boxes: ImageBoxes
    context: _Context
    since_ns: int
    awaited: frozenset[str] = frozenset()


class ObjectLocator:
    """
    Locates the objects that a robot's cameras detect.

    :ivar transforms: buffer that the caller must feed from /tf and /tf_static.
    :ivar problems: errors for invalid boxes and images.
    :ivar unseen: objects whose distance cannot be determined, which is common.
    :ivar taken: number of objects located.
    :ivar warning: an assumption behind the positions that the user should confirm.
    """

    def __init__(self, settings: LocatingSettings) -> None:
        self._settings = settings
        self._waiting: list[_Waiting] = []
        self._cameras: dict[str, Camera] = {}
        self._measured: list[Measured] = []
        self._expected: _Context | None = None
        self.transforms = TransformBuffer()
        self.problems = Problems()
        self.unseen = Problems()
        self.taken = 0
        self.warning = ''

    @property
    def has_waiting_boxes(self) -> bool:
        """Return whether any boxes are waiting for data."""
        return bool(self._waiting)

    @property
    def awaited_frames(self) -> frozenset[str]:
        """Frames whose next transform the waiting boxes need."""
        return frozenset().union(*(each.awaited for each in self._waiting))

    def set_camera(self, frame: str, camera: Camera) -> None:
        """Store the calibration of a camera."""
        self._cameras[frame.lstrip('/')] = camera

    def add_measurement(self, measured: Measured) -> None:
        """Buffer a depth image, scan or point cloud."""
        kept = self._measured
        if kept and measured.stamp_ns < kept[-1].stamp_ns - RESTART_NS:
            kept.clear()
        kept.append(measured)
        self.collect_expected_data()
        size = sum(each.size for each in kept)
        # Always keep two, regardless of size, so that the nearer one can be chosen.
        while len(kept) > KEPT_MAX or (size > KEPT_BYTES_MAX and len(kept) > 2):
            size -= kept.pop(0).size

    def retain_data_for_image(self, frame: str, stamp_ns: int) -> None:
        """Retain the data for the image that the detector is starting on."""
        self._expected = _Context(frame.lstrip('/'), stamp_ns)
        self.collect_expected_data()

    def collect_expected_data(self) -> None:
        """Collect the data that has arrived for the expected image; call periodically."""
        if self._expected is not None:
            # `step` retries when the boxes arrive, and reports the error then.
            with suppress(PerceptionError):
                self._find_view(self._expected)
                self._find_measurement(self._expected, patient=True)

    def _drop_before(self, stamp_ns: int) -> None:
        while self._measured and self._measured[0].stamp_ns < stamp_ns:
            self._measured.pop(0)

    def add(self, boxes: ImageBoxes, now_ns: int) -> None:
        """Queue the detections of an image; `step` locates them."""
        context = self._expected
        image = (boxes.frame.lstrip('/'), boxes.stamp_ns)
        if context is not None and (context.frame, context.stamp_ns) == image:
            self._expected = None
        else:
            context = _Context(*image)
        if len(self._waiting) >= WAITING_MAX:
            text = f'{WAITING_MAX} images wait for depth or transforms already'
            self.problems.add(PerceptionError('too_many', text), max(len(boxes.corners), 1))
        else:
            self._waiting.append(_Waiting(boxes, context, now_ns))

    def step(self, now_ns: int) -> list[LocatedBoxes]:
        """Return the results completed since the last call, including empty images."""
        waiting = self._waiting
        self._waiting = []
        found = []
        for each in waiting:
            waited_s = (now_ns - each.since_ns) / SECOND
            patient = 0.0 <= waited_s < self._settings.wait_s
            try:
                found.append(self._locate(each.boxes, each.context, patient))
            except PerceptionError as error:
                awaited = error.awaited if isinstance(error, NoTransformError) else frozenset()
                if patient and (awaited or isinstance(error, _DataPendingError)):
                    each.awaited = awaited
                    self._waiting.append(each)
                else:
                    self.problems.add(error, max(len(each.boxes.corners), 1))
        if waiting:
            # Boxes arrive in image order.
            oldest_ns = min(each.boxes.stamp_ns for each in self._waiting or waiting[-1:])
            self._drop_before(oldest_ns - APART_MAX_NS)
        return found

    def _locate(self, boxes: ImageBoxes, context: _Context, patient: bool) -> LocatedBoxes:
        view = self._find_view(context)
        up = view.pose.rotation.T
        places = []
        scores = []
        labels = []
        if len(boxes.corners):
            self._find_measurement(context, patient)
            answers = self._estimate_places(boxes, view, context)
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
        return LocatedBoxes(
            frame=boxes.frame,
            stamp_ns=boxes.stamp_ns,
            places=places,
            scores=scores,
            labels=labels,
            up=up,
        )

    def _estimate_places(
        self, boxes: ImageBoxes, view: CameraView, context: _Context
    ) -> list[Answer]:
        settings = self._settings
        corners = boxes.corners
        noise = settings.noise
        if settings.way is RangeSource.GROUND:
            rounded = [n for n, label in enumerate(boxes.labels) if label in settings.rounded]
            return from_ground(view, corners, settings.ground_z, noise, rounded)
        if settings.way is RangeSource.SIZE:
            heights = [settings.heights.get(label, math.nan) for label in boxes.labels]
            return from_size(view, corners, heights, noise)
        assert context.measured is not None
        data = context.measured.read()
        if isinstance(data, DepthPicture):
            return from_depth(view, corners, data, noise)
        assert context.to_level is not None
        locate = from_scan if settings.way is RangeSource.SCAN else from_cloud
        return locate(view, corners, context.to_level.apply(data), noise)

    def _find_view(self, context: _Context) -> CameraView:
        """Fill in the calibration and the pose of the camera."""
        if context.view is None:
            camera = self._cameras.get(context.frame)
            if camera is None:
                only = f', only of: {", ".join(self._cameras)}' if self._cameras else ''
                raise _DataPendingError(
                    'no_camera_info',
                    f'no camera_info of {context.frame or "an image without a frame_id"} came'
                    f'{only} on {self._settings.camera_topic}',
                )
            context.level = self._level_frame(context.frame)
            pose = self.transforms.lookup(context.level, context.frame, context.stamp_ns)
            context.view = CameraView(camera, pose)
        return context.view

    def _find_measurement(self, context: _Context, patient: bool) -> None:
        """Fill in the depth image, scan or cloud, if the locating method needs one."""
        if self._settings.way not in MISSING:
            return
        if context.measured is None:
            context.measured = self._nearest_measurement(context.stamp_ns, patient)
        if self._settings.way is RangeSource.DEPTH:
            self._check_registered(context, context.measured)
        elif context.to_level is None:
            context.to_level = self._transform_at_image_time(context, context.measured)

    def _nearest_measurement(self, stamp_ns: int, patient: bool) -> Measured:
        """
        Return the measurement closest to a stamp.

        :param patient: whether to wait for a better one.
        """
        counter, name = MISSING[self._settings.way]
        topic = self._settings.topic
        if not self._measured:
            raise _DataPendingError(counter, f'no {name} of the time of the image came on {topic}')
        nearest = min(self._measured, key=lambda each: abs(each.stamp_ns - stamp_ns))
        apart_ns = abs(nearest.stamp_ns - stamp_ns)
        if apart_ns and patient and self._measured[-1].stamp_ns < stamp_ns:
            raise _DataPendingError(counter, f'a later {name} may be closer in time to the image')
        if apart_ns > APART_MAX_NS:
            raise PerceptionError(
                counter,
                f'the nearest {name} on {topic} was taken {apart_ns / SECOND:.3g} s before or '
                f'after the image, more than {APART_MAX_NS / SECOND:g} s',
            )
        return nearest

    def _transform_at_image_time(self, context: _Context, measured: Measured) -> Transform:
        """Return the transform from the measurement to the robot frame at the image time."""
        lookup = self.transforms.lookup
        level = context.level
        for still in self.transforms.path_to_root(level):
            if is_named(still, 'odom'):
                moved = lookup(still, measured.frame, measured.stamp_ns)
                return lookup(still, level, context.stamp_ns).inverse().after(moved)
        return lookup(level, measured.frame, context.stamp_ns)

    def _check_registered(self, context: _Context, measured: Measured) -> None:
        """Reject a depth image that is not registered to the detection camera."""
        sensor = context.frame
        other = measured.frame.lstrip('/')
        if sensor == other:
            return
        apart = self.transforms.lookup(sensor, other, context.stamp_ns).translation
        if float(np.linalg.norm(apart)) > SAME_PLACE_M:
            raise PerceptionError(
                'bad_depth',
                f'the depth image is in frame {other} and the image in {sensor}: take the '
                'depth that is registered to the image (depth_registered, '
                'aligned_depth_to_color)',
            )

    def _level_frame(self, sensor: str) -> str:
        if self._settings.frame:
            return self._settings.frame.lstrip('/')
        above = self.transforms.path_to_root(sensor)
        for name in BASE_FRAMES:
            for frame in above:
                if is_named(frame, name):
                    return (
                        self._ground_frame(frame)
                        if self._settings.way is RangeSource.GROUND
                        else frame
                    )
        raise NoTransformError(
            f'no frame base_footprint or base_link above {sensor}, only '
            f'{" -> ".join(reversed(above))} on {self.transforms.topics}: publish where the camera '
            'is on the robot, or set places_frame',
            {above[-1]},
        )

    def _ground_frame(self, base: str) -> str:
        """Return the frame whose origin is on the floor, and warn if that is an assumption."""
        self.warning = ''
        if is_named(base, 'base_footprint') or self._settings.ground_z:
            return base
        # Many robots have base_footprint as a child of base_link, so it is not an ancestor of the
        # camera.
        footprint = base.removesuffix('base_link') + 'base_footprint'
        if base in self.transforms.path_to_root(footprint):
            return footprint
        self.warning = (
            f'there is no {footprint}, so the floor is assumed at the height of {base}, and places '
            'are too near if it is lower: set places_ground to its z, or confirm the height with '
            f'places_frame: {base}'
        )
        return base
