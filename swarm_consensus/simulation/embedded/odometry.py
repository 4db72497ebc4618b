"""
Wheel odometry: a pose estimate from wheel rotation alone, as on real robots.

The pose starts at the origin, facing along x (frame `odom` of REP-105), and drifts as the wheels
slip.
"""

from __future__ import annotations

import math

from swarm_consensus.simulation.embedded.model import TRACK_M, WHEEL_M


class WheelOdometry:
    """
    Dead reckoning of a differential drive.

    :param left_rad: initial rotation of the left wheel.
    :param right_rad: initial rotation of the right wheel.
    :param at_s: time of the initial readings.
    :ivar x_m: position, together with `y_m`; `yaw` is the heading in rad, -pi..pi.
    :ivar speed_mps: forward speed between the last two updates.
    :ivar turn_radps: counter-clockwise turn rate between the last two updates.
    """

    __slots__ = ('_at_s', '_left', '_right', 'speed_mps', 'turn_radps', 'x_m', 'y_m', 'yaw')

    def __init__(self, left_rad: float = 0.0, right_rad: float = 0.0, at_s: float = 0.0) -> None:
        # The wheel angles at the last update, and its time.
        self._left = left_rad
        self._right = right_rad
        self._at_s = at_s
        self.x_m = 0.0
        self.y_m = 0.0
        self.yaw = 0.0
        self.speed_mps = 0.0
        self.turn_radps = 0.0

    @property
    def pose(self) -> tuple[float, float, float]:
        """Return x, y and yaw."""
        return self.x_m, self.y_m, self.yaw

    def update(self, left_rad: float, right_rad: float, at_s: float) -> None:
        """
        Update the pose from the wheel rotations.

        :param at_s: current time; must be later than the previous update.
        """
        seconds = at_s - self._at_s
        self._at_s = at_s
        left_m = (left_rad - self._left) * WHEEL_M
        right_m = (right_rad - self._right) * WHEEL_M
        self._left = left_rad
        self._right = right_rad
        ahead = (left_m + right_m) / 2.0
        turned = (right_m - left_m) / TRACK_M
        # The chord of an arc points halfway between the old and the new heading.
        middle = self.yaw + turned / 2.0
        chord = ahead * _sinc(turned / 2.0)
        self.x_m += chord * math.cos(middle)
        self.y_m += chord * math.sin(middle)
        self.yaw = math.remainder(self.yaw + turned, math.tau)
        self.speed_mps = ahead / seconds
        self.turn_radps = turned / seconds


def _sinc(angle: float) -> float:
    """Return sin(a) / a, the ratio of an arc's chord to its length."""
    return math.sin(angle) / angle if abs(angle) > 1e-9 else 1.0
