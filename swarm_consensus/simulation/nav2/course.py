"""The interface between the Nav2 model and a simulated robot, and a path follower for it."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
import math
from typing import Protocol

from swarm_consensus.core.geometry.types import Point, Pose

# In m/s and rad/s.
Velocity = tuple[float, float]
# A waypoint counts as passed within this distance.
PASSED_M = 0.2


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


class Polyline:
    """A `PlannedPath` through waypoints, of which the first is the start."""

    def __init__(self, points: Sequence[Point], speed_mps: float = 0.5) -> None:
        self.end = points[-1]
        self._speed_mps = speed_mps
        # The waypoints in reverse order, each with its distance from the end.
        self._ahead = [(self.end, 0.0)]
        for later, point in pairwise(reversed(points)):
            self._ahead.append((point, self._ahead[-1][1] + math.dist(point, later)))
        self.left_m = self._ahead.pop()[1] if len(points) > 1 else 0.0

    def steer(self, pose: Pose, now_s: float) -> Velocity:
        """Drive to the next waypoint; turn on the spot while it is over 45 degrees off."""
        while len(self._ahead) > 1 and math.dist(pose[:2], self._ahead[-1][0]) < PASSED_M:
            self._ahead.pop()
        (x_m, y_m), beyond_m = self._ahead[-1]
        self.left_m = beyond_m + math.dist(pose[:2], (x_m, y_m))
        return self.toward(math.atan2(y_m - pose[1], x_m - pose[0]), pose)

    @property
    def waypoints(self) -> tuple[Point, ...]:
        """The waypoints that are not passed yet."""
        return tuple(point for point, _ in reversed(self._ahead))

    def toward(self, yaw: float, pose: Pose) -> Velocity:
        """Return the velocity for driving in a direction."""
        off = math.remainder(yaw - pose[2], math.tau)
        return (self._speed_mps if abs(off) < math.pi / 4 else 0.0), turn_rate(off)


def turn_rate(off_rad: float) -> float:
    """Return the angular velocity that reduces a heading error."""
    return max(-1.5, min(1.5, 2.5 * off_rad))


def advance(pose: Pose, velocity: Velocity, duration_s: float) -> Pose:
    """Return the pose of a differential drive after a short time."""
    way_m, yaw = velocity[0] * duration_s, pose[2] + velocity[1] * duration_s
    return pose[0] + way_m * math.cos(yaw), pose[1] + way_m * math.sin(yaw), yaw
