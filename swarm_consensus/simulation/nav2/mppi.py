"""
The measured behaviour of Nav2's MPPI controller with its stock parameters. No ROS.

It samples no trajectories: it pursues a point of the path, with MPPI's speeds and its bad habits.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
import math
from typing import Self

from swarm_consensus.core.base.geometry.types import Point, Pose, bearing
from swarm_consensus.features.fleet.routes.driving.legs import angle
from swarm_consensus.simulation.nav2.course import Velocity, advance
from swarm_consensus.simulation.nav2.given_path import GivenPath

# It follows the shape of a path only if it can reach this many poses within its horizon.
ALIGN_POSES = 20
HORIZON_S = 2.8
# The lookaheads that reproduce the measured tracking errors on dense and on sparse paths.
ALIGNED_LOOKAHEAD_M = 0.65
LOOSE_LOOKAHEAD_M = 1.7
# The time constants with which its velocities approach their targets.
SPEED_LAG_S = 0.55
TURN_LAG_S = 0.15
# It slows down over the last horizon of the path, to this share of its top speed.
END_SHARE = 0.52
# On a dense path, MPPI nearly halts while the path turns this much within the lookahead.
CORNER_RAD = 1.0
CORNER_SHARE = 0.15
# The direction of the path is measured over this length.
TANGENT_M = 0.1
# On the spot it turns at this rate, plus this much for each rad that is left.
SPOT_RADPS = 0.22
SPOT_GAIN = 0.36
# A robot that faces away from the path drives backwards while it turns.
BACKWARDS_MPS = -0.2
# It checks these distances ahead for obstacles, but not the last part of the path.
CHECKS_M = (0.2, 0.4, 0.6)
UNCHECKED_M = 0.2
# It never chooses a motion that collides within this time, or within this distance.
STOP_S = 0.4
STOP_MIN_M = 0.05
# The angles by which it swerves around an obstacle, the smallest first.
SWERVES_RAD = (0.0, 0.15, -0.15, 0.3, -0.3, 0.45, -0.45)
# Before an obstacle that it cannot pass, it turns to and fro.
SWAY_RAD = 0.35
SWAY_PERIOD_S = 5.0
# A robot that moves less than BRAKED_M in BRAKED_S is braked. The controller does not notice,
# and goes on asking for a small velocity.
BRAKED_M = 0.01
BRAKED_S = 0.5
BRAKED_MPS = 0.15
BRAKED_RADPS = 0.05
# The controller's period, used in the first cycle, when no earlier time is known.
CYCLE_S = 0.05


@dataclass(slots=True)
class _Motion:
    """The state of the controller. A replaced goal keeps it, and each result resets it."""

    speed_mps: float = 0.0
    turn_radps: float = 0.0
    # The time of the last velocity; None before the first.
    time_s: float | None = None
    # Where and when the robot last moved, or was not asked to.
    place: Point = (math.inf, math.inf)
    moved_s: float = 0.0

    def approach(self, speed_mps: float, turn_radps: float, now_s: float) -> Velocity:
        """Return the next velocity on the way to a target."""
        cycle_s = CYCLE_S if self.time_s is None else max(0.0, now_s - self.time_s)
        self.time_s = now_s
        self.speed_mps += (speed_mps - self.speed_mps) * -math.expm1(-cycle_s / SPEED_LAG_S)
        self.turn_radps += (turn_radps - self.turn_radps) * -math.expm1(-cycle_s / TURN_LAG_S)
        return self.speed_mps, self.turn_radps

    def is_braked(self, here: Point, now_s: float) -> bool:
        """Record a position, and return whether the robot stands although it is asked to drive."""
        if math.dist(here, self.place) > BRAKED_M or self.speed_mps < BRAKED_MPS / 2:
            self.place = here
            self.moved_s = now_s
        return now_s - self.moved_s > BRAKED_S


class Mppi(GivenPath):
    """It does not turn before it starts, leaves the path for an obstacle, and reports none."""

    checks_goal = False

    def __init__(
        self, poses: Sequence[Pose], is_free: Callable[[Point, float], bool], speed_mps: float = 0.5
    ) -> None:
        super().__init__(poses, is_free, speed_mps)
        self._motion = _Motion()
        self._horizon_m = HORIZON_S * speed_mps
        spacing_m = self.left_m / max(1, len(poses) - 1)
        self._is_aligned = ALIGN_POSES * spacing_m < self._horizon_m

    def take_over(self, replaced: Self) -> None:
        self._motion = replaced._motion

    def turn(self, off_rad: float, now_s: float) -> Velocity:
        self._motion.speed_mps = 0.0
        return self._motion.approach(0.0, _spot_rate(off_rad), now_s)

    def steer(self, pose: Pose, now_s: float) -> Velocity:
        x_m, y_m, yaw = pose
        here = x_m, y_m
        aim = self._aim(here, ALIGNED_LOOKAHEAD_M if self._is_aligned else LOOSE_LOOKAHEAD_M)
        towards_aim = bearing(here, aim)
        away_m = max(math.dist(aim, here), 1e-6)
        direction = self._free_direction(here, towards_aim, away_m, now_s)
        if direction is None:
            sway_rad = math.copysign(SWAY_RAD, math.sin(math.tau * now_s / SWAY_PERIOD_S))
            return self.turn(math.remainder(towards_aim + sway_rad - yaw, math.tau), now_s)

        off_rad = math.remainder(direction - yaw, math.tau)
        faces_away = abs(off_rad) > math.pi / 2
        if self._would_collide(pose, faces_away, now_s):
            return self.turn(off_rad, now_s)
        if faces_away:
            return self._motion.approach(BACKWARDS_MPS, _spot_rate(off_rad), now_s)
        if self._motion.is_braked(here, now_s):
            return self._motion.approach(BRAKED_MPS, math.copysign(BRAKED_RADPS, off_rad), now_s)
        to_end = min(1.0, max(self.left_m, away_m) / self._horizon_m)
        speed_mps = self.speed_mps * (END_SHARE + (1.0 - END_SHARE) * to_end)
        if self._is_aligned and self._is_at_corner(here, aim):
            speed_mps *= CORNER_SHARE
        curvature = 2.0 * math.sin(off_rad) / away_m
        turn_radps = max(speed_mps, self._motion.speed_mps) * curvature
        if abs(off_rad) > CORNER_RAD:
            # A large turn is as slow as on the spot.
            speed_mps *= math.cos(off_rad)
            turn_radps = _spot_rate(off_rad)
        return self._motion.approach(speed_mps, turn_radps, now_s)

    def _would_collide(self, pose: Pose, backwards: bool, now_s: float) -> bool:
        """Return whether the robot could not stop before an obstacle if it went straight on."""
        way_m = STOP_MIN_M + STOP_S * abs(self._motion.speed_mps)
        x_m, y_m, _ = advance(pose, (-way_m if backwards else way_m, 0.0), 1.0)
        return not self._is_free((x_m, y_m), now_s)

    def _is_at_corner(self, here: Point, aim: Point) -> bool:
        beyond = self._aim(here, ALIGNED_LOOKAHEAD_M + TANGENT_M)
        if self.end in (aim, self._points[self._nearest]):
            return False
        present = bearing(*self._points[self._nearest : self._nearest + 2])
        return angle(bearing(aim, beyond), present) > CORNER_RAD

    def _free_direction(
        self, here: Point, direction: float, away_m: float, now_s: float
    ) -> float | None:
        """Return the free direction that is nearest to one, or None if there is none."""
        x_m, y_m = here
        checked_m = max(self.left_m, away_m) - UNCHECKED_M
        for swerve_rad in SWERVES_RAD:
            cos = math.cos(direction + swerve_rad)
            sin = math.sin(direction + swerve_rad)
            ways_m = (min(each, checked_m) for each in CHECKS_M)
            if all(self._is_free((x_m + way * cos, y_m + way * sin), now_s) for way in ways_m):
                return direction + swerve_rad
        return None


def _spot_rate(off_rad: float) -> float:
    return math.copysign(SPOT_RADPS + SPOT_GAIN * abs(off_rad), off_rad)
