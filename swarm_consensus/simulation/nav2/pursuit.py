"""Nav2's Regulated Pure Pursuit controller with its default parameters. No ROS."""

from __future__ import annotations

import math
from typing import Self

from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.simulation.nav2.course import SPOT_TURN_RAD, Velocity, advance, turn_rate
from swarm_consensus.simulation.nav2.given_path import GivenPath

# The controller aims at the point of the path at this distance.
LOOKAHEAD_M = 0.6
# The robot slows down in curves below this radius, but not below CURVE_MPS.
CURVE_M = 0.9
CURVE_MPS = 0.25
# The robot slows down on the approach to the end, but not below this speed.
APPROACH_MPS = 0.05
# The controller checks the robot's arc for collisions at these times ahead.
CHECKS_S = (0.5, 1.0)


class PurePursuit(GivenPath):
    """It cuts corners, makes no detour, and reports an obstacle on the robot's arc."""

    checks_goal = True

    def steer(self, pose: Pose, now_s: float) -> Velocity | None:
        x_m, y_m, yaw = pose
        here = x_m, y_m
        aim = self._aim(here, LOOKAHEAD_M)
        aim_x_m, aim_y_m = aim
        off_rad = math.remainder(math.atan2(aim_y_m - y_m, aim_x_m - x_m) - yaw, math.tau)
        if abs(off_rad) > SPOT_TURN_RAD:
            return 0.0, turn_rate(off_rad)
        away_m = max(math.dist(aim, here), 1e-6)
        curvature = 2.0 * math.sin(off_rad) / away_m
        speed_mps = self._regulated_mps(curvature, away_m)
        turn_radps = speed_mps * curvature
        for time_s in CHECKS_S:
            # The chord of an arc points along half of its turn.
            arc_x_m, arc_y_m, _ = advance(pose, (speed_mps, turn_radps / 2), time_s)
            if not self._is_free((arc_x_m, arc_y_m), now_s):
                return None
        return speed_mps, turn_radps

    def turn(self, off_rad: float, now_s: float) -> Velocity:
        return 0.0, turn_rate(off_rad)

    def take_over(self, replaced: Self) -> None:
        """Keep nothing: each velocity follows from the pose alone."""

    def _regulated_mps(self, curvature: float, away_m: float) -> float:
        """Return the speed on an arc to an aim at `away_m`, lower in a curve and near the end."""
        top_mps = self.speed_mps
        speed_mps = max(min(CURVE_MPS, top_mps), top_mps / max(1.0, CURVE_M * abs(curvature)))
        if self.left_m < LOOKAHEAD_M:
            return min(speed_mps, max(APPROACH_MPS, top_mps * away_m / LOOKAHEAD_M))
        return speed_mps
