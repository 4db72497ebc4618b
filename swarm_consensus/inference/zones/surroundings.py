"""Joins the boxes of an image with the calibration, pose, map and scan that belong to it."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.geometry.transforms import NoTransformError, TransformBuffer
from swarm_consensus.core.base.geometry.uncertainty import (
    FIXED_DEVIATIONS,
    MOVING_DEVIATIONS,
    pose_deviations,
)
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.values.zones import ZONE_FRAME
from swarm_consensus.inference.places.camera import Camera
from swarm_consensus.inference.zones.image import PosedImage
from swarm_consensus.inference.zones.sight import Walls

# A scan counts for an image that is at most this much older or newer.
SCAN_APART_NS = 500 * MILLISECOND
# A few seconds of a fast lidar, since a slow model finishes long after its image.
SCANS_MAX = 100


@dataclass(frozen=True, slots=True)
class DetectedImage:
    """
    The boxes of one image; the fields are those of `PosedImage`.

    :param size: the width and height of the image, in px.
    :param is_blind: whether the image cannot show that nothing is there.
    """

    stamp_ns: int
    frame: str
    corners: Floats
    scores: Floats
    labels: Sequence[str]
    size: tuple[int, int]
    region: tuple[float, float, float, float]
    model_scale: float
    is_blind: bool


@dataclass(frozen=True, slots=True)
class Scan:
    """A scan of a lidar; `read` returns its hits in its own frame, [n, 3]."""

    frame: str
    stamp_ns: int
    read: Callable[[], Floats]


class CameraSurroundings:
    """
    What a robot knows about its camera and the place around it.

    :ivar transforms: the caller feeds it, and sets `walls`.
    :ivar warning: why the last image could not show an absence, or ''.
    """

    def __init__(self, camera_topic: str) -> None:
        self.transforms = TransformBuffer()
        self.walls: Walls | None = None
        self.warning = ''
        self._camera_topic = camera_topic
        self._cameras: dict[str, Camera] = {}
        self._scans: deque[Scan] = deque(maxlen=SCANS_MAX)
        self._deviations = MOVING_DEVIATIONS

    def set_camera(self, frame: str, camera: Camera) -> None:
        """Store the calibration of a camera."""
        self._cameras[frame.lstrip('/')] = camera

    def add_scan(self, scan: Scan) -> None:
        """Keep a scan for the images of its time."""
        self._scans.append(scan)

    def set_covariance(self, covariance: Sequence[float]) -> None:
        """Take the 6 x 6 covariance of the robot's pose, in rows."""
        self._deviations = pose_deviations(covariance)

    def posed(self, image: DetectedImage) -> PosedImage:
        """
        Return an image with its surroundings.

        :raises PerceptionError: its calibration or its transform is missing or invalid.
        """
        frame = image.frame.lstrip('/')
        camera = self._camera_of(frame, image.size)
        to_map = self.transforms.lookup(ZONE_FRAME, frame, image.stamp_ns)
        if to_map.translation[2] <= 0.0:
            raise PerceptionError(
                'bad_camera_pose',
                f'{frame} is not above the floor of {ZONE_FRAME}: give its transform its height',
            )
        is_fixed = self.transforms.newest_ns(self.transforms.path_to_root(frame)) is None
        hits = self._hits(image.stamp_ns)
        # A robot's camera could look at any wall, and would call the floor behind it empty.
        knows_obstacles = is_fixed or self.walls is not None or hits is not None
        self.warning = '' if knows_obstacles else _WITHOUT_OBSTACLES
        return PosedImage(
            stamp_ns=image.stamp_ns,
            corners=image.corners,
            scores=image.scores,
            labels=image.labels,
            camera=camera,
            to_map=to_map,
            region=image.region,
            model_scale=image.model_scale,
            deviations=FIXED_DEVIATIONS if is_fixed else self._deviations,
            walls=self.walls,
            hits=np.empty((0, 2)) if hits is None else hits,
            shows_absence=knows_obstacles and not image.is_blind,
        )

    def _camera_of(self, frame: str, size: tuple[int, int]) -> Camera:
        camera = self._cameras.get(frame)
        if camera is None:
            name = frame or 'an image without a frame_id'
            raise PerceptionError(
                'no_camera_info', f'no camera_info of {name} came on {self._camera_topic}'
            )
        if (camera.width, camera.height) != size:
            raise PerceptionError(
                'bad_camera_info',
                f'camera_info is for {camera.width}x{camera.height} pixels, but the image has '
                f'{size[0]}x{size[1]}: calibrate the camera at that size',
            )
        return camera

    def _hits(self, stamp_ns: int) -> Floats | None:
        """Return the hits in the map of the scan that is nearest in time, or None without one."""
        near = [scan for scan in self._scans if abs(scan.stamp_ns - stamp_ns) <= SCAN_APART_NS]
        for scan in sorted(near, key=lambda scan: abs(scan.stamp_ns - stamp_ns)):
            # The newest scan may be ahead of the transforms.
            with suppress(NoTransformError):
                to_map = self.transforms.lookup(ZONE_FRAME, scan.frame, scan.stamp_ns)
                return to_map.apply(scan.read())[:, :2]
        return None


_WITHOUT_OBSTACLES = (
    'the camera moves, but neither `map` nor `scan` says what blocks its view, so it gives no '
    'evidence that a zone is empty'
)
