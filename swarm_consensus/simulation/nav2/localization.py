"""
Models of a robot's localization. No ROS.

`AmclModel` follows what the AMCL of Nav2 1.4.2 was measured to do; bench/results/fleet.md has the
figures. It does not read the map, so its error does not depend on where the robot is.
The variance of the heading is chosen, not measured.
"""

from __future__ import annotations

from collections import deque
import math
from random import Random
from typing import Protocol

import numpy as np

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.core.base.values import value

# The error of `NoisyLocalization` is renewed over this driven distance.
NOISE_LENGTH_M = 2.0

# AMCL updates only after this much motion along an axis, or this much rotation.
UPDATE_M = 0.25
UPDATE_RAD = 0.2
# AMCL stamps its transform this far ahead, so a lookup at the present time is this much behind.
AHEAD_S = 1.0
# Each update moves the variance by this fraction towards its steady-state value.
_VARIANCE_RATE = 0.22
# The steady-state deviation is log-normal, with this sigma.
_DEVIATION_SPREAD = 0.3
# The correlations between two updates, of the steady-state deviation and of the error.
_DEVIATION_KEPT = 0.93
_ERROR_KEPT = 0.97
# The standard deviation of the error on each axis, at these reported deviations.
_REPORTED_M = (0.0, 0.1, 0.25, 0.4, 0.7, 10.0)
_ERROR_M = (0.03, 0.04, 0.052, 0.09, 0.2, 2.5)
# That of the heading: a constant part, and a part for each metre of the reported deviation.
_HEADING_RAD = 0.01
_HEADING_RAD_PER_M = 0.05


class Localization(Protocol):
    """Estimates the pose of one robot from its true pose."""

    @property
    def deviation_m(self) -> float:
        """The standard deviation of the position that it reports; 0 if it reports none."""

    def advance(self, true: Pose, duration_s: float) -> None:
        """Take the true pose after a time."""

    def pose(self, true: Pose) -> Pose:
        """Return the estimate that a lookup at the present time gives."""

    def newest_pose(self, true: Pose) -> Pose:
        """Return the estimate that a lookup of the newest transform gives."""


class NoisyLocalization:
    """
    An error that changes smoothly while the robot drives.

    :param noise_m: the standard deviation of the error on each axis; 0 gives exact poses.
    :param reports: whether it has a covariance.
    """

    def __init__(self, start: Pose, noise_m: float, random: Random, reports: bool = False) -> None:
        self.deviation_m = noise_m if reports else 0.0
        x_m, y_m, _ = start
        self._place: Point = x_m, y_m
        self._noise_m = noise_m
        self._random = random
        self._error_x_m = random.gauss(0.0, noise_m)
        self._error_y_m = random.gauss(0.0, noise_m)

    def advance(self, true: Pose, duration_s: float) -> None:
        x_m, y_m, _ = true
        if way_m := math.dist(self._place, (x_m, y_m)):
            self._place = x_m, y_m
            kept = math.exp(-way_m / NOISE_LENGTH_M)
            self._error_x_m = _wander(self._error_x_m, kept, self._noise_m, self._random)
            self._error_y_m = _wander(self._error_y_m, kept, self._noise_m, self._random)

    def pose(self, true: Pose) -> Pose:
        x_m, y_m, yaw = true
        return x_m + self._error_x_m, y_m + self._error_y_m, yaw

    def newest_pose(self, true: Pose) -> Pose:
        return self.pose(true)


@value
class _Update:
    """The result of one update of the filter: the true pose and the error at its time."""

    time_s: float
    true: Pose
    error: Pose

    def estimate(self, true: Pose) -> Pose:
        """Add the motion since the update, which follows the estimated heading."""
        x_m, y_m, yaw = true
        then_x_m, then_y_m, then_yaw = self.true
        error_x_m, error_y_m, error_rad = self.error
        estimated_then = then_x_m + error_x_m, then_y_m + error_y_m, then_yaw + error_rad
        return *transferred((x_m, y_m), self.true, estimated_then), yaw + error_rad


class AmclModel:
    """
    AMCL after an exact initial pose. It reports the spread of its particles, not its error.

    :param median_m: the median of the reported standard deviation, once it has settled.
    :ivar updates: the number of updates; each one is a message on `amcl_pose`.
    """

    def __init__(self, start: Pose, median_m: float, random: Random) -> None:
        self.deviation_m = 0.0
        self.updates = 1
        self._median_m = median_m
        self._random = random
        self._now_s = 0.0
        # The logarithm of the settled deviation over its median.
        self._variation = 0.0
        # The update that a lookup at the present time gets, and then the newer ones.
        self._recent = deque([_Update(0.0, start, (0.0, 0.0, 0.0))])

    def advance(self, true: Pose, duration_s: float) -> None:
        self._now_s += duration_s
        recent = self._recent
        x_m, y_m, yaw = true
        then_x_m, then_y_m, then_yaw = recent[-1].true
        moved_m = max(abs(x_m - then_x_m), abs(y_m - then_y_m))
        if moved_m > UPDATE_M or abs(math.remainder(yaw - then_yaw, math.tau)) > UPDATE_RAD:
            self._update(true)
        while len(recent) > 1 and recent[1].time_s + AHEAD_S <= self._now_s:
            recent.popleft()

    def pose(self, true: Pose) -> Pose:
        return self._recent[0].estimate(true)

    def newest_pose(self, true: Pose) -> Pose:
        return self._recent[-1].estimate(true)

    def _update(self, true: Pose) -> None:
        random = self._random
        self.updates += 1
        self._variation = _wander(self._variation, _DEVIATION_KEPT, _DEVIATION_SPREAD, random)
        settled_m = self._median_m * math.exp(self._variation)
        variance = self.deviation_m**2
        self.deviation_m = math.sqrt(variance + _VARIANCE_RATE * (settled_m**2 - variance))

        axis_m = float(np.interp(self.deviation_m, _REPORTED_M, _ERROR_M))
        heading_rad = _HEADING_RAD + _HEADING_RAD_PER_M * self.deviation_m
        error_x_m, error_y_m, error_rad = self._recent[-1].error
        error = (
            _wander(error_x_m, _ERROR_KEPT, axis_m, random),
            _wander(error_y_m, _ERROR_KEPT, axis_m, random),
            _wander(error_rad, _ERROR_KEPT, heading_rad, random),
        )
        self._recent.append(_Update(self._now_s, true, error))


def transferred(place: Point, source: Pose, target: Pose) -> Point:
    """Apply to a point the rigid transform that takes the pose `source` to `target`."""
    x_m, y_m = place
    source_x_m, source_y_m, source_yaw = source
    target_x_m, target_y_m, target_yaw = target
    dx_m = x_m - source_x_m
    dy_m = y_m - source_y_m
    cos = math.cos(target_yaw - source_yaw)
    sin = math.sin(target_yaw - source_yaw)
    return target_x_m + cos * dx_m - sin * dy_m, target_y_m + sin * dx_m + cos * dy_m


def _wander(present: float, kept: float, deviation: float, random: Random) -> float:
    """Return the next value of an AR(1) process with correlation `kept`."""
    return random.gauss(kept * present, deviation * math.sqrt(1.0 - kept**2))
