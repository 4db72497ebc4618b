"""
Joint planar state of a robot's pose and the landmark positions.

This is an extended Kalman filter (Smith, Self and Cheeseman, "Estimating uncertain spatial
relationships in robotics", 1990): re-observing a landmark corrects the pose and all landmarks seen
from it. Odometry has systematic errors, such as wheels smaller than specified, so the state also
includes scale errors for distance and rotation.
"""

from __future__ import annotations

from dataclasses import dataclass
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats

# State entries before the landmarks: x, y, heading, and the distance and rotation scale errors.
BASE = 5
# Minimum position uncertainty, in m.
LEAST_M = 1e-3
SMALL = 1e-12


@dataclass(frozen=True, slots=True)
class OdometryError:
    """
    Odometry error model; standard deviations grow with the square root of the motion.

    :param way: distance error in m after 1 m.
    :param turn: rotation error in rad after 1 rad.
    :param drift: heading drift in rad after 1 m.
    :param scale: relative scale error of all distances and rotations.
    """

    way: float = 0.05
    turn: float = 0.1
    drift: float = 0.05
    scale: float = 0.08


@dataclass(frozen=True, slots=True)
class OdometryStep:
    """
    Odometry motion of a robot, relative to its previous pose.

    :param ahead: forward displacement in m in the previous robot frame; `left` is the lateral one.
    :param turn: heading change in rad.
    :param way: path length in m.
    :param turned: total rotation, summed over both directions.
    """

    ahead: float = 0.0
    left: float = 0.0
    turn: float = 0.0
    way: float = 0.0
    turned: float = 0.0

    def then(self, ahead: float, left: float, turn: float) -> OdometryStep:
        """Return this step followed by a translation in the robot frame and a turn."""
        x, y = (rotation(self.turn) @ (ahead, left)).tolist()
        return OdometryStep(
            self.ahead + x,
            self.left + y,
            self.turn + turn,
            self.way + math.hypot(ahead, left),
            self.turned + abs(turn),
        )


def rotation(heading: float) -> Floats:
    """Return the 2D rotation matrix for an angle."""
    cosine, sine = math.cos(heading), math.sin(heading)
    return np.array([[cosine, -sine], [sine, cosine]])


def _rigid(places: Floats) -> Floats:
    """Return the [2 n, 3] Jacobian of points [n, 2] for shift and rotation about the origin."""
    motion = np.zeros((places.size, 3))
    motion[0::2, 0] = motion[1::2, 1] = 1.0
    motion[0::2, 2], motion[1::2, 2] = -places[:, 1], places[:, 0]
    return motion


def _fit(motion: Floats, weights: Floats) -> Floats:
    """Return the matrix that fits a shift and a turn to displacements; `motion` from `_rigid`."""
    weighted = motion * weights[:, None]
    held = weighted.T @ motion
    # Regularize: objects at a single position, as on a table, do not constrain the heading.
    held += SMALL * np.trace(held) * np.eye(3)
    return np.asarray(np.linalg.solve(held, weighted.T))


class LandmarkFilter:
    """EKF state of one robot, in a frame whose origin is its start pose."""

    def __init__(self, error: OdometryError) -> None:
        self._error = error
        self._mean = np.zeros(BASE)
        self._covariance = np.diag([0.0, 0.0, 0.0, error.scale**2, error.scale**2])

    def __len__(self) -> int:
        return (len(self._mean) - BASE) // 2

    @property
    def pose(self) -> Floats:
        """Return x, y and heading."""
        return self._mean[:3].copy()

    @property
    def places(self) -> Floats:
        """Return the landmark positions, [landmarks, 2]."""
        return self._mean[BASE:].reshape(-1, 2).copy()

    @property
    def covariances(self) -> Floats:
        """
        Return each landmark's covariance relative to the others, [landmarks, 2, 2].

        The frame is arbitrary, so any shift or rotation common to all landmarks is removed (Baarda,
        "S-transformations and criterion matrices", 1973). Otherwise a robot that first drove
        without landmarks would seem to know nothing.
        """
        own = np.arange(2 * len(self)).reshape(-1, 2)
        found = self._beside_each_other()[3:, 3:]
        return np.asarray(found[own[:, :, None], own[:, None, :]])

    @property
    def pose_covariance(self) -> Floats:
        """Return the pose covariance [3, 3] relative to the landmarks; see `covariances`."""
        return self._beside_each_other()[:3, :3]

    def _beside_each_other(self) -> Floats:
        """Return the pose and landmark covariance in a frame anchored to the landmarks."""
        count = len(self)
        rows = np.delete(np.arange(len(self._mean)), np.arange(3, BASE))
        whole = self._covariance[np.ix_(rows, rows)]
        if count < 2:
            return np.asarray(whole)
        middle = self.places.mean(axis=0)
        # Effect of shifting and rotating the frame on each state entry.
        together = np.vstack(
            (_rigid(self._mean[None, :2] - middle), (0.0, 0.0, 1.0), _rigid(self.places - middle))
        )
        found = whole
        # In the second pass, the most certain landmarks anchor the frame.
        for _ in range(2):
            spread = np.diagonal(found)[3:].reshape(-1, 2).sum(axis=1) + LEAST_M**2
            left = np.eye(len(whole))
            left[:, 3:] -= together @ _fit(together[3:], 1.0 / np.repeat(spread, 2))
            found = left @ whole @ left.T
        return np.asarray(found)

    def _rows(self) -> NDArray[np.int64]:
        return BASE + np.arange(2 * len(self)).reshape(-1, 2)

    def copy(self) -> LandmarkFilter:
        """Return an independent copy."""
        twin = LandmarkFilter(self._error)
        twin._mean, twin._covariance = self._mean.copy(), self._covariance.copy()
        return twin

    @property
    def scales(self) -> tuple[float, float]:
        """Return the fractions by which distances and rotations exceed the odometry."""
        way, turn = self._mean[3:BASE].tolist()
        return way, turn

    def move(self, step: OdometryStep) -> None:
        """Apply an odometry step to the state."""
        heading, way_scale, turn_scale = self._mean[2:BASE].tolist()
        # Half of the rotation error also rotates the displacement.
        x, y = (rotation(heading + turn_scale * step.turn / 2.0) @ (step.ahead, step.left)).tolist()
        longer = 1.0 + way_scale
        jacobian = np.eye(BASE)
        jacobian[:2, 2] = (-y * longer, x * longer)
        jacobian[:2, 3] = (x, y)
        jacobian[:2, 4] = (-y * longer * step.turn / 2.0, x * longer * step.turn / 2.0)
        jacobian[2, 4] = step.turn
        self._mean[:3] += (x * longer, y * longer, step.turn * (1.0 + turn_scale))
        covariance, error = self._covariance, self._error
        covariance[:BASE] = jacobian @ covariance[:BASE]
        covariance[:, :BASE] = covariance[:, :BASE] @ jacobian.T
        covariance[(0, 1), (0, 1)] += error.way**2 * step.way
        # The heading drifts all along the way, so its error also moves the robot sideways.
        heading_variance = error.turn**2 * step.turned + error.drift**2 * step.way
        lever = np.array([-y / 2.0, x / 2.0, 1.0])
        covariance[:3, :3] += heading_variance * np.outer(lever, lever)
        covariance[:2, :2] += heading_variance * np.outer(lever[:2], lever[:2]) / 3.0

    def slip(self, way: float, turn: float) -> None:
        """Add pose uncertainty, with standard deviations in m and rad."""
        self._covariance[(0, 1, 2), (0, 1, 2)] += (way**2, way**2, turn**2)

    def relocate(self, place: Floats, turn: float) -> None:
        """Move the robot to a position and turn it, without changing the landmarks."""
        self._mean[:2] = place
        self._mean[2] += turn

    def expected(self) -> tuple[Floats, Floats]:
        """Return the landmark positions in the robot frame, with covariances."""
        places, by = self._derivatives()
        count = len(self)
        rows = np.concatenate((np.tile(np.arange(3), (count, 1)), self._rows()), axis=1)
        part = self._covariance[rows[:, :, None], rows[:, None, :]]
        return places, np.asarray(by @ part @ by.swapaxes(1, 2))

    def _derivatives(self) -> tuple[Floats, Floats]:
        """Return landmarks in the robot frame, and their [n, 2, 5] pose and position Jacobians."""
        back = rotation(float(self._mean[2])).T
        places = (self.places - self._mean[:2]) @ back.T
        by = np.zeros((len(places), 2, 5))
        by[:, :, :2], by[:, :, 3:] = -back, back
        by[:, 0, 2], by[:, 1, 2] = places[:, 1], -places[:, 0]
        return places, by

    def correct(
        self,
        landmark: int,
        place: Floats,
        covariance: Floats,
        *,
        alone: bool = False,
        rounds: int = 1,
    ) -> None:
        """
        Update the state with a landmark observation in the robot frame.

        :param alone: correct only this landmark (a Schmidt-Kalman update), because it may be
            moving.
        :param rounds: number of update iterations; use more than one if the heading may be far off.
        """
        own = slice(BASE + 2 * landmark, BASE + 2 + 2 * landmark)
        before = self._mean
        for _ in range(rounds):
            places, by = self._derivatives()
            derivative = np.zeros((2, len(before)))
            derivative[:, :3], derivative[:, own] = by[landmark, :, :3], by[landmark, :, 3:]
            across = self._covariance @ derivative.T
            spread = derivative @ across + covariance
            gain = across @ np.linalg.inv(spread)
            if alone:
                gain[: own.start], gain[own.stop :] = 0.0, 0.0
            apart = place - places[landmark] - derivative @ (before - self._mean)
            self._mean = before + gain @ apart
        self._shrink(gain, across, spread)

    def _shrink(self, gain: Floats, across: Floats, spread: Floats) -> None:
        """Apply a measurement update to the covariance; valid for any gain."""
        half = gain @ (across.T - spread @ gain.T / 2.0)
        self._covariance = self._covariance - half - half.T
        # Symmetrize the covariance, or rounding errors would grow.
        self._covariance = (self._covariance + self._covariance.T) / 2.0

    def begin(self, place: Floats, covariance: Floats) -> None:
        """Append a new landmark from an observation in the robot frame."""
        turn = rotation(float(self._mean[2]))
        way = turn @ place
        derivative = np.zeros((2, len(self._mean)))
        derivative[:, :3] = _rigid(way[None])
        self._append(self._mean[:2] + way, derivative, turn @ covariance @ turn.T)

    def attach(
        self, places: Floats, variances: Floats, anchors: NDArray[np.intp], weights: Floats
    ) -> None:
        """
        Append landmarks located by fitting another map to anchors in this one.

        They shift and turn with these anchors when the anchors are corrected.

        :param variances: per-axis position variances relative to the anchors.
        :param weights: weights of the anchors in the fit.
        """
        middle = self.places[anchors].mean(axis=0)
        motion = _rigid(self.places[anchors] - middle)
        fit = _fit(motion, np.repeat(weights, 2))
        derivative = np.zeros((places.size, len(self._mean)))
        derivative[:, self._rows()[anchors].ravel()] = _rigid(places - middle) @ fit
        self._append(places.ravel(), derivative, np.diag(np.repeat(variances, 2)))

    def _append(self, mean: Floats, derivative: Floats, noise: Floats) -> None:
        """Extend the state with values that depend on it and have independent noise."""
        across = derivative @ self._covariance
        self._covariance = np.block(
            [[self._covariance, across.T], [across, across @ derivative.T + noise]]
        )
        self._mean = np.append(self._mean, mean)

    def gaps(self) -> tuple[Floats, Floats]:
        """Return the offsets between all landmarks, [n, n, 2], and their covariances."""
        count, places = len(self), self.places
        blocks = self._covariance[BASE:, BASE:].reshape(count, 2, count, 2).swapaxes(1, 2)
        own = blocks[np.arange(count), np.arange(count)]
        return places - places[:, None], own + own[:, None] - blocks - blocks.swapaxes(0, 1)

    def join(self, one: int, other: int, deviation: float) -> None:
        """
        Apply the constraint that two landmarks coincide.

        :param deviation: standard deviation of the constraint, in m.
        """
        derivative = np.zeros((2, len(self._mean)))
        derivative[:, self._rows()[one]], derivative[:, self._rows()[other]] = -np.eye(2), np.eye(2)
        across = self._covariance @ derivative.T
        spread = derivative @ across + deviation**2 * np.eye(2)
        gain = across @ np.linalg.inv(spread)
        self._mean = self._mean - gain @ derivative @ self._mean
        self._shrink(gain, across, spread)

    def keep(self, landmarks: NDArray[np.intp]) -> None:
        """Keep only the given landmarks."""
        rows = np.append(np.arange(BASE), self._rows()[landmarks])
        self._mean, self._covariance = self._mean[rows], self._covariance[np.ix_(rows, rows)]
