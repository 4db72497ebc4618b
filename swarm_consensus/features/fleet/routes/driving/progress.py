"""
Tells whether a robot that follows a path stands.

It reads the odometry. AMCL moves its estimate whenever the robot turns, so a robot that sways
before an obstacle would seem to drive.
"""

from __future__ import annotations

import math

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.features.fleet.routes.driving.legs import angle

# A robot counts as standing while it moves and turns less than these thresholds.
STIR_M = 0.045
STIR_RAD = 0.25
# The minimum distance that counts as progress.
ADVANCE_M = 0.1
# At one place, only this many turns are progress: MPPI turns to and fro before an obstacle.
TURNS_MAX = 2
# A robot that gets this far from the place of a stall can drive.
SAME_PLACE_M = 0.2


class DriveProgress:
    """
    When a robot last moved.

    :ivar stirred_ns: when it last moved or turned at all.
    :ivar advanced_ns: when it last made progress, or was not meant to move.
    :ivar turns: the number of turns that the robot was asked for since it last drove.
    """

    def __init__(self) -> None:
        self.stirred_ns = 0
        self.advanced_ns = 0
        self.turns = 0
        # The pose at `stirred_ns`, and the position after the last drive.
        self._stirred_to: Point = (math.inf, math.inf)
        self._stirred_yaw = 0.0
        self._driven_to: Point = (math.inf, math.inf)

    def reset(self, now_ns: int) -> None:
        """Note that the robot is not meant to move."""
        self.advanced_ns = now_ns
        self.turns = 0

    def ignore_turns(self) -> None:
        """Take no turn as progress until the robot has driven, since it has failed to drive."""
        self.turns = TURNS_MAX + 1

    def observe(self, now_ns: int, odometry: Pose, is_turning: bool) -> bool:
        """Take a pose and whether a turn is asked for; return whether the robot has advanced."""
        x_m, y_m, yaw = odometry
        here = x_m, y_m
        has_turned = angle(yaw, self._stirred_yaw) > STIR_RAD
        if has_turned or math.dist(here, self._stirred_to) > STIR_M:
            self.stirred_ns = now_ns
            self._stirred_to = here
            self._stirred_yaw = yaw
        if math.dist(here, self._driven_to) > ADVANCE_M:
            self._driven_to = here
            self.turns = 0
        elif not (has_turned and is_turning and self.turns <= TURNS_MAX):
            return False
        self.advanced_ns = now_ns
        return True


class StallCounter:
    """Counts how often a robot has stalled since it last drove."""

    def __init__(self) -> None:
        self.count = 0
        # The present position, and the one at the last stall.
        self._here: Point = (0.0, 0.0)
        self._stalled_at = self._here

    def observe(self, odometry: Pose) -> None:
        """Take a pose."""
        x_m, y_m, _ = odometry
        self._here = x_m, y_m
        if math.dist(self._here, self._stalled_at) >= SAME_PLACE_M:
            self.reset()

    def add(self) -> None:
        """Count a stall at the present position."""
        self.count += 1
        self._stalled_at = self._here

    def reset(self) -> None:
        """Forget the stalls."""
        self.count = 0
