"""
Brings the geometry in a message into a frame that all robots share. Needs no ROS.

Points and poses go into the subject's frame. An IMU's data become those of the robot's base, in a
world with z up (REP 145). The message is changed in place, with its covariances.
"""

from __future__ import annotations

from collections.abc import Sequence
import math
from typing import Any, NamedTuple

import numpy as np

from swarm_consensus.core.base.geometry.rigid import IDENTITY, Floats, Transform, matrix, quaternion
from swarm_consensus.core.base.geometry.transforms import (
    BASE_FRAMES,
    NoTransformError,
    TransformBuffer,
    base_frames,
    is_named,
)
from swarm_consensus.core.base.geometry.uncertainty import (
    MOVING_DEVIATIONS,
    pose_deviations,
    preferred_pose_topic,
)
from swarm_consensus.inference.fields.paths import FieldStep, stamp_ns_of
from swarm_consensus.inference.fields.validity import FieldError, kind_of

_GEOMETRY = ('Imu', 'PoseWithCovariance', 'Pose', 'Point', 'Point32')
_NED_SUFFIX = '_ned'
_ENU_FROM_NED = np.array([[0.0, 1.0, 0.0], [1.0, 0.0, 0.0], [0.0, 0.0, -1.0]])
# A variance is unknown if an unknown one makes up more of it than this, as after a tilt of 6°.
_UNKNOWN_SHARE_MAX = 0.01


def is_own_frame(frame: str) -> bool:
    """Return whether each robot has its own origin for a frame of this name (REP 105)."""
    return any(is_named(frame, name) for name in ('odom', *BASE_FRAMES))


class FramedPart(NamedTuple):
    """A part of a message that has a frame, and the message whose header names that."""

    part: Any
    stamped: Any


class AddedDeviations(NamedTuple):
    """The deviations that a transform adds to a place, in m, and to a heading, in rad."""

    position_m: float = 0.0
    heading: float = 0.0


def geometry_of(steps: Sequence[FieldStep]) -> FramedPart | None:
    """Return the geometry that contains a field; None if there is none, or it has no header."""
    stamped = None
    for owner, _, _ in steps:
        if kind_of(getattr(owner, 'header', None)) == 'Header':
            stamped = owner
        if kind_of(owner) in _GEOMETRY:
            return None if stamped is None else FramedPart(owner, stamped)
    return None


class SharedFrame:
    """The frame of a subject, as one robot knows it. The owner feeds `transforms`."""

    def __init__(self, frame: str, robot: str) -> None:
        self._frame = frame.lstrip('/')
        self._base_frames = base_frames(robot, '')
        self.transforms = TransformBuffer()
        # Those of the robot's position in m, and of its heading in rad.
        self._pose_deviations = MOVING_DEVIATIONS
        self._pose_topic = ''

    def take_pose(self, topic: str, covariance: Sequence[float]) -> None:
        """Take the covariance of the robot's pose from one of `POSE_TOPICS`."""
        self._pose_topic = preferred_pose_topic(self._pose_topic, topic)
        if topic == self._pose_topic:
            self._pose_deviations = pose_deviations(covariance)

    def transform_of(self, geometry: FramedPart, arrival_ns: int) -> Transform:
        """
        Return the transform for `apply`.

        :raises PerceptionError: it is missing, or contradictory.
        :raises FieldError: no transform could help.
        """
        frame = _frame_of(geometry)
        stamp_ns = _time_ns(geometry, arrival_ns)
        if kind_of(geometry.part) == 'Imu':
            return self._mounting(frame, stamp_ns)
        if not frame:
            raise FieldError(f'the message has no frame_id: it must lead to {self._frame}')
        try:
            return self.transforms.lookup(self._frame, frame, stamp_ns)
        except NoTransformError as error:
            cause = f'{frame} is not the frame of the subject'
            if is_own_frame(frame):
                cause = f'robots do not share the frame {frame}'
            advice = 'Publish that transform' + ('' if is_own_frame(frame) else ', or set `frame`')
            raise NoTransformError(f'{cause}: {error}. {advice}', error.awaited) from None

    def apply(self, geometry: FramedPart, transform: Transform, arrival_ns: int) -> AddedDeviations:
        """Change the message, and return the error that its covariance does not include."""
        part = geometry.part
        if kind_of(part) == 'Imu':
            _move_imu(part, transform.rotation, is_ned=_frame_of(geometry).endswith(_NED_SUFFIX))
            return AddedDeviations()
        if transform is IDENTITY:
            return AddedDeviations()
        if kind_of(part) == 'PoseWithCovariance':
            rotation = np.kron(np.eye(2), transform.rotation)
            part.covariance = _rotated(part.covariance, rotation)
            part = part.pose
        if kind_of(part) == 'Pose':
            _turn(part.orientation, transform.rotation, np.eye(3))
            part = part.position
        place = transform.apply(_vector(part))
        part.x, part.y, part.z = place.tolist()
        return self._added_deviations(geometry, transform, place, arrival_ns)

    def _mounting(self, frame: str, stamp_ns: int) -> Transform:
        if not frame or any(is_named(frame, name) for name in BASE_FRAMES):
            return IDENTITY
        base = self._base_of(frame)
        try:
            return self.transforms.lookup(base or BASE_FRAMES[-1], frame, stamp_ns)
        except NoTransformError as error:
            text = f'the mounting of the IMU is unknown: {error}'
            raise NoTransformError(text, error.awaited) from None

    def _base_of(self, frame: str) -> str:
        """Return the robot's base in the tree of a frame, or ''."""
        path = self.transforms.path_to_root(frame)
        above = (x for x in path if any(is_named(x, name) for name in BASE_FRAMES))
        beside = (x for x in self._base_frames if self.transforms.path_to_root(x)[-1] == path[-1])
        return next(above, '') or next(beside, '')

    def _added_deviations(
        self, geometry: FramedPart, transform: Transform, place: Floats, arrival_ns: int
    ) -> AddedDeviations:
        frame = _frame_of(geometry)
        paths = [set(self.transforms.path_to_root(each)) for each in (frame, self._frame)]
        if self.transforms.newest_ns(paths[0] ^ paths[1]) is None:
            return AddedDeviations()
        # An error of the heading turns the place round the robot.
        pivot = transform.translation
        if base := self._base_of(frame):
            stamp_ns = self.transforms.newest_ns(self.transforms.path_to_root(base)) or arrival_ns
            pivot = self.transforms.lookup(self._frame, base, stamp_ns).translation
        position_m, heading = self._pose_deviations
        return AddedDeviations(
            math.hypot(position_m, heading * math.dist(place[:2], pivot[:2])), heading
        )


def _frame_of(geometry: FramedPart) -> str:
    return str(geometry.stamped.header.frame_id).lstrip('/')


def _time_ns(geometry: FramedPart, arrival_ns: int) -> int:
    return min(stamp_ns_of(geometry.stamped) or arrival_ns, arrival_ns)


def rotation_of(given: Any) -> Floats | None:
    """Return the matrix of a quaternion message; None if it is zero or not finite."""
    parts = given.x, given.y, given.z, given.w
    length = math.hypot(*parts)
    if not 0.0 < length < math.inf:
        return None
    x, y, z, w = (part / length for part in parts)
    return matrix((x, y, z, w))


def _vector(given: Any) -> Floats:
    return np.array([given.x, given.y, given.z], float)


def _turn(orientation: Any, before: Floats, after: Floats) -> None:
    if (rotation := rotation_of(orientation)) is not None:
        turned = quaternion(before @ rotation @ after)
        orientation.x, orientation.y, orientation.z, orientation.w = turned


def _move_imu(imu: Any, mounting: Floats, *, is_ned: bool) -> None:
    world = _ENU_FROM_NED if is_ned else np.eye(3)
    _turn(imu.orientation, world, mounting.T)
    # Drivers differ in whether these variances are about the axes of the sensor or of the world.
    readings = [_rotated(imu.orientation_covariance, each) for each in (world, mounting)]
    is_known = np.min(readings, axis=0) > 0.0
    imu.orientation_covariance = np.where(is_known, np.max(readings, 0), np.min(readings, 0))
    for name in ('angular_velocity', 'linear_acceleration'):
        vector = getattr(imu, name)
        with np.errstate(invalid='ignore', over='ignore'):
            vector.x, vector.y, vector.z = (mounting @ _vector(vector)).tolist()
        covariance = f'{name}_covariance'
        setattr(imu, covariance, _rotated(getattr(imu, covariance), mounting))


def _rotated(covariance: Any, rotation: Floats) -> Floats:
    """Rotate a flat covariance. A variance that is unknown (0) or invalid (-1) stays so."""
    given = np.reshape(np.asarray(covariance, float), rotation.shape)
    variances = np.diagonal(given)
    shares = rotation**2
    with np.errstate(invalid='ignore', over='ignore'):
        result = rotation @ np.nan_to_num(given, nan=0.0, posinf=0.0, neginf=0.0) @ rotation.T
    diagonal = np.where(shares @ (variances == 0.0) > _UNKNOWN_SHARE_MAX, 0.0, np.diagonal(result))
    is_invalid = ~(np.isfinite(variances) & (variances >= 0.0))
    np.fill_diagonal(result, np.where(shares @ is_invalid > _UNKNOWN_SHARE_MAX, -1.0, diagonal))
    return np.asarray(result.ravel())
