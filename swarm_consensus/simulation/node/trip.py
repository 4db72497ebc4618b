"""A robot in the arena and its path to a goal, as the Nav2 model needs them. No ROS."""

from __future__ import annotations

from collections.abc import Callable
import math
from typing import Protocol

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.geometry.types import Point, Pose
from swarm_consensus.simulation.embedded.physics import LIDAR_RANGE_M
from swarm_consensus.simulation.nav2.course import Velocity
from swarm_consensus.simulation.node.pilot import Map, Pilot

# An occupied goal is reached at this distance, at which a robot stands clear of an object.
BESIDE_M, BESIDE_S = 0.9, 3.0
PROGRESS_M = 0.1
# The path counts as blocked once the robot has moved for this long without getting closer, and
# again after each retry.
PATIENCE_S, RETRY_S = 20.0, 1.0
# A longer time between two steps is a pause.
STEP_MAX_S = 0.5
# A smaller change of the pose in one step, in m or rad, is no motion.
STILL = 0.005
# The radius of the robot in the costmap.
RADIUS_M = 0.22


class Bodies(Protocol):
    """Interface that the navigator requires of a simulator."""

    def has_pose(self, robot: str, now_s: float) -> bool:
        """Return whether the robot's pose is up to date."""

    def is_current(self, robot: str, now_s: float) -> bool:
        """Return whether the robot's pose and scan are up to date."""

    def pose(self, robot: str) -> Pose:
        """Return the true pose."""

    def scan(self, robot: str) -> NDArray[np.float64]:
        """Return the lidar's ranges, in the form of `Physics.scan`."""


class Trip:
    """
    The state of a robot driving to a goal.

    :param scan: returns the robot's lidar ranges.
    """

    def __init__(self, ways: Map, goal: Point, scan: Callable[[], NDArray[np.float64]]) -> None:
        self.end = goal
        self.left_m = 0.0
        self._ways, self._scan = ways, scan
        self._pilot = Pilot(ways)
        self._nearest_m = math.inf
        self._tried_s = 0.0
        self._last: tuple[Pose, float] | None = None

    def route(self, start: Point) -> list[Point]:
        """Return the remaining waypoints."""
        return self._pilot.route(start)

    def steer(self, pose: Pose, now_s: float) -> Velocity | None:
        """Return the next velocity, or None if the path is blocked."""
        apart_m = math.dist(pose[:2], self.end)
        self.left_m = max(apart_m, self._ways.way_m(*pose[:2], *self.end))
        before, before_s = self._last or (pose, now_s)
        self._last = pose, now_s
        if self.left_m < self._nearest_m - PROGRESS_M:
            self._nearest_m, self._tried_s = self.left_m, 0.0
        elif apart_m < BESIDE_M or math.dist(pose, before) > STILL:
            # A robot that is held is left to the model's progress check.
            self._tried_s += min(now_s - before_s, STEP_MAX_S)
        if apart_m < BESIDE_M and self._tried_s > BESIDE_S:
            self.end = pose[:2]
            return 0.0, 0.0
        if self._tried_s > PATIENCE_S:
            self._tried_s -= RETRY_S
            return None
        return self._pilot.drive(pose, self.end, self._scan(), now_s)


class ArenaChassis:
    """A robot of a simulator, as a `Chassis` of the Nav2 model; set `bodies` before each step."""

    bodies: Bodies

    def __init__(self, ways: Map, robot: str) -> None:
        self.trip: Trip | None = None
        self._ways, self._robot = ways, robot
        self._goal: Pose | None = None

    def pose(self, now_s: float) -> Pose | None:
        """Return the true pose, if it is up to date."""
        return self.bodies.pose(self._robot) if self.bodies.has_pose(self._robot, now_s) else None

    def has_scan(self, now_s: float) -> bool:
        """Return whether the scan is up to date."""
        return self.bodies.is_current(self._robot, now_s)

    def on_map(self, place: Point) -> bool:
        """Return whether a position is in the arena."""
        return self._ways.area.contains(*place)

    def is_free(self, place: Point, now_s: float) -> bool:
        """Return whether no lidar point is within the robot's radius of a position."""
        x_m, y_m, yaw = self.bodies.pose(self._robot)
        scan = self.bodies.scan(self._robot)
        near = scan < min(LIDAR_RANGE_M, math.dist(place, (x_m, y_m)) + RADIUS_M)
        points = scan[near] * np.exp(1j * (yaw + np.flatnonzero(near) * math.tau / len(scan)))
        return not (np.abs(points - complex(place[0] - x_m, place[1] - y_m)) < RADIUS_M).any()

    def plan(self, start: Pose, goal: Pose, now_s: float) -> Trip | None:
        """Return the trip to a goal, or None if the goal is deep in a wall or walled off."""
        x_m, y_m, _ = goal
        if self.trip is None or goal != self._goal:
            way_m = self._ways.way_m(*start[:2], x_m, y_m)
            if math.isinf(way_m) or self._ways.to_free_m(x_m, y_m) > BESIDE_M:
                return None
            self.trip = Trip(self._ways, (x_m, y_m), lambda: self.bodies.scan(self._robot))
            self._goal = goal
        return self.trip
