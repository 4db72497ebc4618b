"""
Batched 3D Gaussians; covariances are [..., 3, 3] and positive definite.

Covariances are factored element-wise as L D L^T. numpy's routines call LAPACK once per matrix, and
the adjugate loses all precision if a position is known to centimetres in one direction and to
hundreds of metres in another.
"""

from __future__ import annotations

import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats

# 99.9 % gate on the squared distance between two positions of one object (chi-square, 3 degrees of
# freedom).
GATE = 16.27
LOG_2PI = math.log(2.0 * math.pi)


def _factors(covariances: Floats) -> tuple[Floats, Floats, Floats, Floats, Floats, Floats]:
    """Return the entries of L below its diagonal, row by row, and the diagonal of D."""
    first, xy, xz = covariances[..., 0, 0], covariances[..., 0, 1], covariances[..., 0, 2]
    u, v = xy / first, xz / first
    second, mixed = covariances[..., 1, 1] - u * xy, covariances[..., 1, 2] - u * xz
    w = mixed / second
    return u, v, w, first, second, covariances[..., 2, 2] - v * xz - w * mixed


def inverse(covariances: Floats) -> Floats:
    """Return the inverse of each covariance."""
    u, v, w, first, second, third = _factors(covariances)
    t = u * w - v
    zz = 1.0 / third
    xz, yz = t * zz, -w * zz
    along = u / second
    xx, xy, yy = 1.0 / first + u * along + t * xz, t * yz - along, 1.0 / second - w * yz
    entries = np.array((xx, xy, xz, xy, yy, yz, xz, yz, zz))
    return entries.reshape(9, -1).T.reshape(covariances.shape)


def distance_and_density(apart: Floats, covariances: Floats) -> tuple[Floats, Floats]:
    """
    Return the squared Mahalanobis distances and natural-log densities of positions.

    :param apart: offsets from the means, [..., 3].
    """
    u, v, w, first, second, third = _factors(covariances)
    x = apart[..., 0]
    y = apart[..., 1] - u * x
    z = apart[..., 2] - v * x - w * y
    distance = x * x / first + y * y / second + z * z / third
    return distance, -0.5 * (distance + np.log(first * second * third) + 3.0 * LOG_2PI)
