"""What a detector found at one moment: places with covariances, labels, and what was in view."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.perception.errors import PerceptionError

Floats = NDArray[np.float64]
Flags = NDArray[np.bool_]

# Beyond these a standard deviation in m is no measurement, and numbers lose their precision.
DEVIATION_MIN, DEVIATION_MAX = 1e-4, 1e3
ASYMMETRY_MAX = 1e-3
# The range of the coordinates of tasks and of the shared map.
POSITION_MAX_M = 1e9
# A thing hides what is behind it by more than this, in m.
BEHIND_MIN = 0.05


@dataclass(frozen=True, slots=True)
class FieldOfView:
    """
    Where a sensor stood, and what it could see.

    :param position: of the sensor, in m.
    :param rotation: matrix from the axes of the sensor (x ahead, y left, z up) to the frame.
    :param horizontal: field of view from side to side, in rad; 2 pi: all around.
    :param vertical: field of view from top to bottom, in rad.
    :param range_m: how far it sees things.
    :param near_m: what is nearer may fill the picture, or be too near for a depth camera.
    """

    position: Floats
    rotation: Floats
    horizontal: float
    vertical: float
    range_m: float
    near_m: float = 0.0

    def contains(self, points: Floats) -> Flags:
        """Return which points [..., 3] are in view, as far as nothing stands before them."""
        ahead, left, up = np.moveaxis((points - self.position) @ self.rotation, -1, 0)
        level = np.hypot(ahead, left)
        inside = np.abs(np.arctan2(left, ahead)) <= self.horizontal / 2.0
        inside &= np.abs(np.arctan2(up, level)) <= self.vertical / 2.0
        away = np.hypot(level, up)
        return np.asarray(inside & (away >= self.near_m) & (away <= self.range_m))

    def hidden(self, points: Floats, things: Floats, sizes: Floats) -> Flags:
        """
        Return which points [points, 3] stand behind one of some things, as seen by the sensor.

        :param things: their positions, [things, 3].
        :param sizes: their diameters, [things].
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
    What was detected in one picture, scan or message. Places are in one frame that stands still.

    :param stamp_ns: when the sensor took the data.
    :param positions: [detections, 3], in m.
    :param covariances: of the positions, [detections, 3, 3].
    :param scores: of each detection: its labels with their scores, from 0 to 1.
    :param sizes: of the things along each axis in m, [detections, 3]; 0 where it is not known.
    :param view: None: not known, so that a thing that is missing says nothing.
    :param origin: position of the sensor, if `view` is None; None: not known.
    """

    stamp_ns: int
    positions: Floats
    covariances: Floats
    scores: Sequence[Mapping[str, float]]
    sizes: Floats
    view: FieldOfView | None = None
    origin: Floats | None = None

    def offsets(self, positions: Floats) -> Floats:
        """Return the position of the sensor relative to some positions; 0 if it is not known."""
        origin = self.origin if self.view is None else self.view.position
        return np.zeros_like(positions) if origin is None else origin - positions


def usable(positions: Floats, covariances: Floats) -> tuple[Flags, PerceptionError | None]:
    """
    Return which places can be used, and what is wrong with the first that cannot.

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
