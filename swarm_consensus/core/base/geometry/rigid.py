"""Rigid transforms between frames."""

from __future__ import annotations

import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value

Floats = NDArray[np.float64]
# x, y, z, w, as in geometry_msgs/Quaternion.
Quaternion = tuple[float, float, float, float]

# Closer quaternions are interpolated linearly, because the sine of the angle is too small.
SAME_COSINE = 1.0 - 1e-9


@value
class Transform:
    """
    Transform of points from a source frame to a target frame.

    :param rotation: shape (3, 3).
    :param translation: origin of the source frame in the target frame, shape (3,).
    """

    rotation: Floats
    translation: Floats

    def apply(self, points: Floats) -> Floats:
        """Transform points of shape (3,) or (n, 3) to the target frame."""
        return np.asarray(points @ self.rotation.T + self.translation)

    def after(self, first: Transform) -> Transform:
        """Return the transform that applies `first`, then this one."""
        return Transform(self.rotation @ first.rotation, self.apply(first.translation))

    def inverse(self) -> Transform:
        """Return the inverse transform."""
        return Transform(self.rotation.T, -self.translation @ self.rotation)


IDENTITY = Transform(np.eye(3), np.zeros(3))


def matrix(quaternion: Quaternion) -> Floats:
    """Return the rotation matrix of a unit quaternion."""
    x, y, z, w = quaternion
    return np.array(
        [
            [1 - 2 * (y * y + z * z), 2 * (x * y - z * w), 2 * (x * z + y * w)],
            [2 * (x * y + z * w), 1 - 2 * (x * x + z * z), 2 * (y * z - x * w)],
            [2 * (x * z - y * w), 2 * (y * z + x * w), 1 - 2 * (x * x + y * y)],
        ]
    )


def matrices(quaternions: Floats) -> Floats:
    """Convert quaternions (n, 4) to matrices (n, 3, 3); invalid ones give the identity."""
    length = np.linalg.norm(quaternions, axis=1, keepdims=True)
    with np.errstate(invalid='ignore', divide='ignore'):
        unit = np.where(np.abs(length - 1.0) < 0.1, quaternions / length, (0.0, 0.0, 0.0, 1.0))
    x, y, z, w = unit.T
    # `matrix` works on arrays as well as on scalars.
    return matrix((x, y, z, w)).transpose(2, 0, 1)


def quaternion(rotation: Floats) -> Quaternion:
    """Return the unit quaternion of a rotation matrix."""
    (a, b, c), (d, e, f), (g, h, i) = rotation.tolist()
    # Each row is the quaternion scaled by one of its components; the longest row is the most
    # stable.
    products = np.array(
        [
            [1 + a - e - i, b + d, c + g, h - f],
            [b + d, 1 - a + e - i, f + h, c - g],
            [c + g, f + h, 1 - a - e + i, d - b],
            [h - f, c - g, d - b, 1 + a + e + i],
        ]
    )
    longest = products[np.diagonal(products).argmax()]
    x, y, z, w = (longest / np.linalg.norm(longest)).tolist()
    return x, y, z, w


def matrix_yaw(rotation: Floats) -> float:
    """Return the heading of a rotation matrix in rad."""
    return math.atan2(rotation[1, 0], rotation[0, 0])


def quaternion_yaw(x: float, y: float, z: float, w: float) -> float:
    """Return the heading of a quaternion in rad. It need not be normalized; zero gives 0."""
    return math.atan2(2.0 * (w * z + x * y), w * w + x * x - y * y - z * z)


def slerp(one: Quaternion, two: Quaternion, ratio: float) -> Quaternion:
    """Interpolate between unit quaternions along the shortest arc; `ratio` is 0 to 1."""
    cosine = sum(a * b for a, b in zip(one, two, strict=True))
    # A quaternion and its negative are the same rotation.
    sign = 1.0 if cosine >= 0 else -1.0
    cosine = abs(cosine)
    if cosine > SAME_COSINE:
        first = 1.0 - ratio
        second = ratio * sign
    else:
        angle = math.acos(cosine)
        first = math.sin((1.0 - ratio) * angle) / math.sin(angle)
        second = sign * math.sin(ratio * angle) / math.sin(angle)
    x, y, z, w = (a * first + b * second for a, b in zip(one, two, strict=True))
    return x, y, z, w
