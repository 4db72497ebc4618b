"""The interface between the Nav2 model and a simulated robot, and a path follower for it."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
import math
from typing import Protocol

from swarm_consensus.core.base.values import value
from swarm_consensus.core.geometry.types import Point, Pose

# Forwards in m/s, and the turn rate in rad/s.
Velocity = tuple[float, float]
# A waypoint counts as passed within this distance.
PASSED_M = 0.2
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


@value
class _Waypoint:
    """A point of a path, and the length of the path after it."""

    point: Point
    beyond_m: float


class Polyline:
    """A `PlannedPath` through waypoints, of which the first is the start."""

    def __init__(self, points: Sequence[Point], speed_mps: float = 0.5) -> None:
        self.end = points[-1]
        self._speed_mps = speed_mps
        # The waypoints that are not passed yet, the next one last. It is never empty.
        self._ahead = [_Waypoint(self.end, 0.0)]
        for later, point in pairwise(reversed(points)):
            beyond_m = self._ahead[-1].beyond_m + math.dist(point, later)
            self._ahead.append(_Waypoint(point, beyond_m))
        self.left_m = self._ahead[-1].beyond_m
        if len(points) > 1:
            # The robot is at the first point already.
            self._ahead.pop()

    def steer(self, pose: Pose, now_s: float) -> Velocity:
        """Drive to the next waypoint; turn on the spot while it is over 45 degrees off."""
        x_m, y_m, _ = pose
        here = x_m, y_m
        while len(self._ahead) > 1 and math.dist(here, self._ahead[-1].point) < PASSED_M:
            self._ahead.pop()
        waypoint = self._ahead[-1]
        self.left_m = waypoint.beyond_m + math.dist(here, waypoint.point)
        to_x_m, to_y_m = waypoint.point
        return self.toward(math.atan2(to_y_m - y_m, to_x_m - x_m), pose)

    @property
    def waypoints(self) -> tuple[Point, ...]:
        """The waypoints that are not passed yet."""
        return tuple(waypoint.point for waypoint in reversed(self._ahead))

    def toward(self, yaw: float, pose: Pose) -> Velocity:
        """Return the velocity for driving in a direction."""
        _, _, facing = pose
        off_rad = math.remainder(yaw - facing, math.tau)
        speed_mps = self._speed_mps if abs(off_rad) < SPOT_TURN_RAD else 0.0
        return speed_mps, turn_rate(off_rad)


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
