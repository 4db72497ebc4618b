"""The interface between the Nav2 model and a simulated robot."""

from __future__ import annotations

import math
from typing import Protocol

from swarm_consensus.core.base.geometry.types import Point, Pose

# Forwards in m/s, and the turn rate in rad/s.
Velocity = tuple[float, float]
# A robot turns on the spot while it faces further off its direction.
SPOT_TURN_RAD = math.pi / 4
# The turn rate is proportional to the heading error, in rad/s per rad, up to a limit.
TURN_GAIN = 2.5
TURN_MAX_RADPS = 1.5


class PlannedPath(Protocol):
    """A planned path and its controller. `end` is the goal, or the nearest reachable position."""

    end: Point
    left_m: float

    def steer(self, pose: Pose, now_s: float) -> Velocity | None:
        """Return the velocity and update `left_m`; return None if an obstacle blocks the path."""


class Chassis(Protocol):
    """A robot's sensors and map."""

    def pose(self, now_s: float) -> Pose | None:
        """Return the pose, or None if the robot is not localized."""

    def has_scan(self, now_s: float) -> bool:
        """Return whether the lidar works."""

    def on_map(self, place: Point) -> bool:
        """Return whether a position is within the bounds of the map."""

    def is_free(self, place: Point, now_s: float) -> bool:
        """Return whether the robot would touch nothing that its lidar sees at a nearby position."""

    def plan(self, start: Pose, goal: Pose, now_s: float) -> PlannedPath | None:
        """Return a path, or None if there is none or the robot is in a wall."""


def turn_rate(off_rad: float) -> float:
    """Return the angular velocity that reduces a heading error."""
    return max(-TURN_MAX_RADPS, min(TURN_MAX_RADPS, TURN_GAIN * off_rad))


def advance(pose: Pose, velocity: Velocity, duration_s: float) -> Pose:
    """Return the pose of a differential drive after a short time."""
    x_m, y_m, yaw = pose
    speed_mps, turn_radps = velocity
    way_m = speed_mps * duration_s
    yaw += turn_radps * duration_s
    return x_m + way_m * math.cos(yaw), y_m + way_m * math.sin(yaw), yaw
