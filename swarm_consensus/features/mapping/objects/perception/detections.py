"""Detections at one instant: positions, covariances, labels and field of view."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.problems import PerceptionError

Flags = NDArray[np.bool_]
# Takes x and y of a sensor and of points [n, 2], and returns which points are behind a wall.
Walls = Callable[[Floats, Floats], Flags]

# Valid range of a standard deviation in m; outside it, computations lose precision.
DEVIATION_MIN, DEVIATION_MAX = 1e-4, 1e3
ASYMMETRY_MAX = 1e-3
# Coordinate limit shared with tasks and the object map.
POSITION_MAX_M = 1e9
# Minimum distance in m behind an object for a point to count as occluded.
BEHIND_MIN = 0.05
# A wall may hide a part of an object if it hides a point this far beside the detected part.
BESIDE_M = 0.1


@dataclass(frozen=True, slots=True)
class FieldOfView:
    """
    Pose and field of view of a sensor.

    :param position: sensor position, in m.
    :param rotation: rotation matrix from sensor axes (x forward, y left, z up) to the frame.
    :param horizontal: horizontal field of view in rad; 2 pi for a full circle.
    :param vertical: vertical field of view in rad.
    :param range_m: maximum detection range.
    :param near_m: minimum range; closer objects may fill the image or be too close for a depth
        camera.
    :param walls: those of the site; None if they are unknown.
    """

    position: Floats
    rotation: Floats
    horizontal: float
    vertical: float
    range_m: float
    near_m: float = 0.0
    walls: Walls | None = None

    def contains(self, points: Floats) -> Flags:
        """Return which points [..., 3] are in view and not behind a wall."""
        inside = self.covers(points)
        if self.walls is not None and inside.any():
            inside[inside] = ~self.walls(self.position[:2], points[inside][:, :2])
        return inside

    def covers(self, points: Floats) -> Flags:
        """Return which points [..., 3] are in view, ignoring occlusion."""
        ahead, left, up = np.moveaxis((points - self.position) @ self.rotation, -1, 0)
        level = np.hypot(ahead, left)
        inside = np.abs(np.arctan2(left, ahead)) <= self.horizontal / 2.0
        inside &= np.abs(np.arctan2(up, level)) <= self.vertical / 2.0
        away = np.hypot(level, up)
        return np.asarray(inside & (away >= self.near_m) & (away <= self.range_m))

    def cut_by_walls(self, things: Floats, widths: Floats) -> Flags:
        """Return which detected objects [things, 3] may continue behind the edge of a wall."""
        if self.walls is None or not len(things):
            return np.zeros(len(things), np.bool_)
        eye = self.position[:2]
        places = things[:, :2]
        bearings = np.arctan2(places[:, 1] - eye[1], places[:, 0] - eye[0])
        left = np.column_stack((-np.sin(bearings), np.cos(bearings)))
        beside = left * (widths[:, None] / 2.0 + BESIDE_M)
        return self.walls(eye, places + beside) | self.walls(eye, places - beside)

    def hidden(self, points: Floats, things: Floats, sizes: Floats) -> Flags:
        """
        Return which points [points, 3] are occluded by one of the given objects.

        :param things: object positions, [things, 3].
        :param sizes: object diameters, [things].
        """
        ways = points - self.position
        far = np.maximum(np.linalg.norm(ways, axis=1), 1e-9)
        to_things = things - self.position
        along = (ways / far[:, None]) @ to_things.T
        beside = np.maximum((to_things**2).sum(axis=1) - along**2, 0.0)
        nearer = (along > 0.0) & (along < far[:, None] - np.maximum(sizes / 2.0, BEHIND_MIN))
        return np.asarray((nearer & (beside <= (sizes / 2.0) ** 2)).any(axis=1))


@dataclass(frozen=True, slots=True)
class Detections:
    """
    Detections from one image, scan or message, in one fixed frame.

    :param stamp_ns: capture time of the sensor data.
    :param positions: [detections, 3], in m.
    :param covariances: position covariances, [detections, 3, 3].
    :param scores: label scores from 0 to 1, per detection.
    :param sizes: object sizes along each axis in m, [detections, 3]; 0 if unknown.
    :param view: field of view; None if unknown, in which case missed detections are no evidence.
    :param origin: sensor position, used if `view` is None; None if unknown.
    """

    stamp_ns: int
    positions: Floats
    covariances: Floats
    scores: Sequence[Mapping[str, float]]
    sizes: Floats
    view: FieldOfView | None = None
    origin: Floats | None = None

    def offsets(self, positions: Floats) -> Floats:
        """Return the sensor position relative to each position; zeros if it is unknown."""
        origin = self.origin if self.view is None else self.view.position
        return np.zeros_like(positions) if origin is None else origin - positions


def usable(positions: Floats, covariances: Floats) -> tuple[Flags, PerceptionError | None]:
    """
    Return a mask of the valid positions, and the error for the first invalid one.

    :param positions: [detections, 3].
    :param covariances: [detections, 3, 3].
    """
    finite = np.asarray((np.abs(positions) <= POSITION_MAX_M).all(axis=1))
    known = np.asarray(np.isfinite(covariances).all(axis=(1, 2)))
    tidy = np.where(known[:, None, None], covariances, np.eye(3))
    spread = np.abs(tidy).max(axis=(1, 2))
    skew = np.abs(tidy - tidy.swapaxes(1, 2)).max(axis=(1, 2))
    symmetric: Flags = skew <= ASYMMETRY_MAX * spread
    least, _, most = np.linalg.eigvalsh(tidy).T
    sized = (least >= DEVIATION_MIN**2) & (most <= DEVIATION_MAX**2)
    good: Flags = finite & known & symmetric & sized
    if good.all():
        return good, None
    first = int(np.argmin(good))
    if not finite[first]:
        return good, PerceptionError('bad_position', f'a position is {positions[first].tolist()}')
    if known[first] and not covariances[first].any():
        return good, PerceptionError('bad_covariance', 'the covariance of a position is all 0')
    if known[first] and symmetric[first]:
        least_, most_ = (math.copysign(math.sqrt(abs(x)), x) for x in (least[first], most[first]))
        reason = (
            f'has standard deviations from {least_:.3g} to {most_:.3g} m; '
            f'{DEVIATION_MIN:g} to {DEVIATION_MAX:g} m can be used'
        )
    else:
        reason = f'is {covariances[first].tolist()}, which is no covariance'
    return good, PerceptionError('bad_covariance', f'the covariance of a position {reason}')
