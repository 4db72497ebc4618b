"""How sure a robot is of its own pose, and what that means for the places of things."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.perception.errors import PerceptionError

Floats = NDArray[np.float64]

# Drivers give larger variances to axes that they do not measure, as the height on a floor.
MEASURED_MAX = 1e3
# Of the largest number in a covariance: rounding, in drivers that compute in single precision.
TOLERANCE = 1e-3
# Axes x, y and heading.
PLANAR = [0, 1, 5]


class OwnPose:
    """
    The covariance of the pose of a robot: x, y, z, and the rotations about these axes.

    :param deviation: of its position along x and y in m, while nobody gives a covariance.
    :param turn: of its heading, in rad.
    """

    def __init__(self, deviation: float, turn: float) -> None:
        self._assumed = np.diag([deviation, deviation, 0.0, 0.0, 0.0, turn]) ** 2
        self._frame = ''
        self._given = self._assumed

    def give(self, frame: str, covariance: Floats) -> None:
        """
        Take the covariance of a geometry_msgs/PoseWithCovariance.

        :param frame: of its header.
        :param covariance: shape (6, 6); an axis that is 0 or not measured keeps its assumed value.
        :raises PerceptionError: it is none.
        """
        known = np.diagonal(covariance) <= MEASURED_MAX
        if known[PLANAR].any():
            # A huge variance of x or y is then no placeholder: the robot is lost.
            known[:2] = True
        usable = np.where(np.outer(known, known), covariance, 0.0)
        # Written so that nan fails it.
        limit = TOLERANCE * float(np.abs(usable).max())
        if not (
            np.isfinite(covariance).all()
            and np.abs(usable - usable.T).max() <= limit
            and np.linalg.eigvalsh(usable)[0] >= -limit
        ):
            raise PerceptionError(
                'bad_pose', f'the covariance of the pose is none: {covariance.ravel().tolist()}'
            )
        missing = np.diagonal(usable) <= 0.0
        self._frame = '' if missing.all() else frame.lstrip('/')
        self._given = usable + self._assumed * missing

    def is_given(self, frame: str) -> bool:
        """Return whether the covariance in a frame is known, and not assumed."""
        return bool(frame) and frame == self._frame

    def covariance(self, frame: str) -> Floats:
        """Return the covariance of the pose in a frame, shape (6, 6)."""
        return self._given if self.is_given(frame) else self._assumed


def spread(positions: Floats, pivot: Floats, covariance: Floats) -> Floats:
    """
    Return what an uncertain pose adds to the covariances of places, shape (n, 3, 3).

    :param positions: of things, shape (n, 3).
    :param pivot: where the robot is.
    :param covariance: of its pose, shape (6, 6), in the frame of the places.
    """
    x, y, z = (positions - pivot).T
    # A small turn moves a place by its cross product with the way there.
    moved = np.zeros((len(positions), 3, 6))
    moved[:, [0, 1, 2], [0, 1, 2]] = 1.0
    moved[:, 0, 4], moved[:, 0, 5] = z, -y
    moved[:, 1, 3], moved[:, 1, 5] = -z, x
    moved[:, 2, 3], moved[:, 2, 4] = y, -x
    return np.asarray(moved @ covariance @ moved.transpose(0, 2, 1))
