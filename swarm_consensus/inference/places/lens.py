"""
Lens distortion models of sensor_msgs/distortion_models.hpp.

A lens maps a ray direction to a point on the image plane at distance 1, and back. The inverse has
no closed form and is computed with Newton's method. The calibration polynomials are valid only
while they increase; pixels further out yield NaN.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Protocol

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.problems import PerceptionError

NEWTON_STEPS = 20
# Image plane tolerance: 0.0001 pixels at a focal length of 1,000 pixels.
TOLERANCE = 1e-7
# Maximum radius for evaluating a calibration: 84 degrees off the axis of an ideal lens.
PLANE_MAX = 10.0
# Coefficient counts that OpenCV accepts: k1 k2 p1 p2, k3, k4 k5 k6, s1 to s4, and two for tilt.
BROWN_COUNTS = (0, 4, 5, 8, 12, 14)


class Lens(Protocol):
    """One distortion model with its coefficients."""

    def to_plane(self, directions: Floats) -> Floats:
        """Project directions (n, 3) of any length onto the plane (n, 2); NaN if invalid."""

    def to_rays(self, plane: Floats) -> Floats:
        """Return unit vectors (n, 3) for points (n, 2) on the plane; NaN if invalid."""


class BrownLens:
    """
    `plumb_bob` and `rational_polynomial`: radial, tangential and thin prism distortion.

    :param coefficients: 12 distortion coefficients, in OpenCV order.
    """

    def __init__(self, coefficients: Floats) -> None:
        self._coefficients = coefficients
        self._is_ideal = not coefficients.any()
        if not self._is_ideal:
            # Beyond this radius the image would fold over itself.
            radii = np.linspace(0.0, PLANE_MAX, 2001)
            bent = self._distort(np.stack([radii, np.zeros_like(radii)], axis=1))[0][:, 0]
            self._radius_max = _end_of_growth(radii, bent)

    def to_plane(self, directions: Floats) -> Floats:
        ahead = np.where(directions[:, 2] > 0, directions[:, 2], np.nan)
        plane = directions[:, :2] / ahead[:, None]
        if self._is_ideal:
            return plane
        held = np.hypot(plane[:, 0], plane[:, 1]) <= self._radius_max
        return np.where(held[:, None], self._distort(plane)[0], np.nan)

    def to_rays(self, plane: Floats) -> Floats:
        found = plane if self._is_ideal else self._undistort(plane)
        rays = np.concatenate([found, np.ones((len(found), 1))], axis=1)
        return np.asarray(rays / np.linalg.norm(rays, axis=1, keepdims=True))

    def _distort(self, plane: Floats) -> tuple[Floats, Floats]:
        """Return distorted points, and the derivative of each, shape (n, 2, 2)."""
        k1, k2, p1, p2, k3, k4, k5, k6, s1, s2, s3, s4 = self._coefficients
        x, y = plane.T
        r2 = x * x + y * y
        above = 1 + r2 * (k1 + r2 * (k2 + r2 * k3))
        below = 1 + r2 * (k4 + r2 * (k5 + r2 * k6))
        radial = above / below
        # Derivative with respect to r2, whose own derivatives are 2x and 2y.
        slope = (k1 + r2 * (2 * k2 + 3 * k3 * r2)) / below
        slope -= radial * (k4 + r2 * (2 * k5 + 3 * k6 * r2)) / below
        bent = np.stack(
            [
                x * radial + 2 * p1 * x * y + p2 * (r2 + 2 * x * x) + r2 * (s1 + s2 * r2),
                y * radial + p1 * (r2 + 2 * y * y) + 2 * p2 * x * y + r2 * (s3 + s4 * r2),
            ],
            axis=1,
        )
        mixed = 2 * x * y * slope + 2 * p1 * x + 2 * p2 * y
        prism_x = 2 * (s1 + 2 * s2 * r2)
        prism_y = 2 * (s3 + 2 * s4 * r2)
        derivative = np.empty((len(plane), 2, 2))
        derivative[:, 0, 0] = radial + 2 * x * x * slope + 2 * p1 * y + 6 * p2 * x + prism_x * x
        derivative[:, 0, 1] = mixed + prism_x * y
        derivative[:, 1, 0] = mixed + prism_y * x
        derivative[:, 1, 1] = radial + 2 * y * y * slope + 6 * p1 * y + 2 * p2 * x + prism_y * y
        return bent, derivative

    def _undistort(self, bent: Floats) -> Floats:
        plane = self._clamp_radius(bent)
        with np.errstate(all='ignore'):
            for _ in range(NEWTON_STEPS):
                reached, derivative = self._distort(plane)
                (a, b), (c, d) = derivative.transpose(1, 2, 0)
                x, y = (bent - reached).T
                scale = a * d - b * c
                step = np.stack([(d * x - b * y) / scale, (a * y - c * x) / scale], axis=1)
                plane = self._clamp_radius(plane + step)
                if not (np.abs(step) > TOLERANCE).any():
                    break
            met = np.abs(self._distort(plane)[0] - bent).max(axis=1) < TOLERANCE
        return np.where(met[:, None], plane, np.nan)

    def _clamp_radius(self, plane: Floats) -> Floats:
        """Clamp points to the radius within which the polynomials are valid."""
        radius = np.hypot(plane[:, 0], plane[:, 1])
        return plane * (self._radius_max / np.maximum(radius, self._radius_max))[:, None]


class FisheyeLens:
    """`equidistant` (Kannala and Brandt): 4 coefficients distort the off-axis angle."""

    def __init__(self, coefficients: Floats) -> None:
        self._coefficients = coefficients
        angles = np.linspace(0.0, np.pi, 2001)
        self._angle_max = _end_of_growth(angles, self._distort(angles)[0])

    def to_plane(self, directions: Floats) -> Floats:
        aside = np.hypot(directions[:, 0], directions[:, 1])
        angle = np.arctan2(aside, directions[:, 2])
        # On the optical axis the radial direction is arbitrary.
        scale = self._distort(angle)[0] / np.where(aside > 0, aside, 1.0)
        scale = np.where(angle <= self._angle_max, scale, np.nan)
        return np.asarray(directions[:, :2] * scale[:, None])

    def to_rays(self, plane: Floats) -> Floats:
        bent = np.hypot(plane[:, 0], plane[:, 1])
        angle = np.minimum(bent, self._angle_max)
        with np.errstate(all='ignore'):
            for _ in range(NEWTON_STEPS):
                reached, slope = self._distort(angle)
                step = (bent - reached) / slope
                angle = np.clip(angle + step, 0.0, self._angle_max)
                if not (np.abs(step) > TOLERANCE).any():
                    break
            met = np.abs(self._distort(angle)[0] - bent) < TOLERANCE
        angle = np.where(met, angle, np.nan)
        aside = plane * (np.sin(angle) / np.where(bent > 0, bent, 1.0))[:, None]
        return np.concatenate([aside, np.cos(angle)[:, None]], axis=1)

    def _distort(self, angle: Floats) -> tuple[Floats, Floats]:
        k1, k2, k3, k4 = self._coefficients
        a2 = angle * angle
        return (
            angle * (1 + a2 * (k1 + a2 * (k2 + a2 * (k3 + a2 * k4)))),
            1 + a2 * (3 * k1 + a2 * (5 * k2 + a2 * (7 * k3 + a2 * 9 * k4))),
        )


def lens_for(model: str, coefficients: Sequence[float]) -> Lens:
    """
    Return the lens of a camera_info.

    :param model: its distortion_model; '' means `plumb_bob`, since some drivers omit it.
    :raises PerceptionError: the model is unknown or the coefficients do not fit it.
    """
    given = np.array(coefficients, np.float64)
    if not np.isfinite(given).all():
        raise PerceptionError('bad_camera_info', f'camera_info: d has a nan or infinity: {given}')
    if model == 'equidistant':
        if given.size not in (0, 4):
            raise PerceptionError(
                'bad_camera_info',
                f'camera_info: equidistant takes 4 numbers in d, not {given.size}',
            )
        return FisheyeLens(_filled(given, 4))
    if model not in ('', 'plumb_bob', 'rational_polynomial'):
        raise PerceptionError(
            'bad_camera_info',
            f'camera_info: distortion_model {model[:40]!r} is not known, only plumb_bob, '
            'rational_polynomial and equidistant; publish rectified images with a matching '
            'camera_info',
        )
    if given.size not in BROWN_COUNTS:
        raise PerceptionError(
            'bad_camera_info',
            f'camera_info: {model or "plumb_bob"} takes {BROWN_COUNTS} numbers in d, '
            f'not {given.size}',
        )
    if given[12:].any():
        raise PerceptionError(
            'bad_camera_info', 'camera_info: a tilted sensor (d[12], d[13]) is not supported'
        )
    return BrownLens(_filled(given[:12], 12))


def _filled(given: Floats, count: int) -> Floats:
    """Pad the coefficients with zeros."""
    result = np.zeros(count)
    result[: given.size] = given
    return result


def _end_of_growth(radii: Floats, bent: Floats) -> float:
    """Return the largest radius up to which `bent` increases monotonically."""
    falls = np.flatnonzero(np.diff(bent) <= 0)
    return float(radii[falls[0]] if falls.size else radii[-1])
