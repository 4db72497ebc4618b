"""Uncertainty of the robot's own pose, and its effect on object positions."""

from __future__ import annotations

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.problems import PerceptionError

# Drivers report larger variances for unmeasured axes, such as a ground robot's height.
MEASURED_MAX = 1e3
# Rounding tolerance relative to the largest covariance entry, for single-precision drivers.
TOLERANCE = 1e-3
# Axes x, y and heading.
PLANAR = [0, 1, 5]


class OwnPose:
    """
    Covariance of a robot's pose: x, y, z and the rotations about these axes.

    :param deviation: standard deviation of x and y in m, used until a covariance is given.
    :param turn: default standard deviation of the heading, in rad.
    """

    def __init__(self, deviation: float, turn: float) -> None:
        self._assumed = np.diag([deviation, deviation, 0.0, 0.0, 0.0, turn]) ** 2
        self._frame = ''
        self._given = self._assumed

    def give(self, frame: str, covariance: Floats) -> None:
        """
        Set the covariance from a geometry_msgs/PoseWithCovariance.

        :param frame: frame in the message header.
        :param covariance: shape (6, 6); an axis that is 0 or not measured keeps its assumed value.
        :raises PerceptionError: the covariance is invalid.
        """
        known = np.diagonal(covariance) <= MEASURED_MAX
        if known[PLANAR].any():
            # If any planar axis is measured, a huge x or y variance is real: the robot is lost.
            known[:2] = True
        usable = np.where(np.outer(known, known), covariance, 0.0)
        # The check is written so that NaN fails it.
        limit = TOLERANCE * float(np.abs(usable).max())
        if not (
            np.isfinite(covariance).all()
            and np.abs(usable - usable.T).max() <= limit
            and np.linalg.eigvalsh(usable)[0] >= -limit
        ):
            raise PerceptionError(
                'bad_pose', f'the covariance of the pose is invalid: {covariance.ravel().tolist()}'
            )
        missing = np.diagonal(usable) <= 0.0
        self._frame = '' if missing.all() else frame.lstrip('/')
        self._given = usable + self._assumed * missing

    def is_given(self, frame: str) -> bool:
        """Return whether the covariance in a frame was reported rather than assumed."""
        return bool(frame) and frame == self._frame

    def covariance(self, frame: str) -> Floats:
        """Return the covariance of the pose in a frame, shape (6, 6)."""
        return self._given if self.is_given(frame) else self._assumed


def spread(positions: Floats, pivot: Floats, covariance: Floats) -> Floats:
    """
    Return the covariance that pose uncertainty adds to positions, shape (n, 3, 3).

    :param positions: object positions, shape (n, 3).
    :param pivot: position of the robot.
    :param covariance: pose covariance, shape (6, 6), in the frame of the positions.
    """
    x, y, z = (positions - pivot).T
    # A small rotation moves a point by its cross product with the offset from the pivot.
    moved = np.zeros((len(positions), 3, 6))
    moved[:, [0, 1, 2], [0, 1, 2]] = 1.0
    moved[:, 0, 4], moved[:, 0, 5] = z, -y
    moved[:, 1, 3], moved[:, 1, 5] = -z, x
    moved[:, 2, 3], moved[:, 2, 4] = y, -x
    return np.asarray(moved @ covariance @ moved.transpose(0, 2, 1))
