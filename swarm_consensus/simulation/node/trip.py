"""A robot in the arena and its path to a goal, as the Nav2 model needs them. No ROS."""

from __future__ import annotations

from collections.abc import Callable
import math
from typing import Protocol

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.simulation.embedded.physics import LIDAR_RANGE_M
from swarm_consensus.simulation.nav2.course import Velocity
from swarm_consensus.simulation.nav2.localization import Localization
from swarm_consensus.simulation.node.pilot import Map, Pilot

# An occupied goal counts as reached after BESIDE_S without progress within BESIDE_M of it. At that
# distance, a robot stands clear of an object.
BESIDE_M = 0.9
BESIDE_S = 3.0
# A robot makes progress if it shortens its way by this much.
PROGRESS_M = 0.1
# The path counts as blocked once the robot has moved for PATIENCE_S without progress, and again
# after each RETRY_S.
PATIENCE_S = 20.0
RETRY_S = 1.0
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
        self._map = ways
        self._scan = scan
        self._pilot = Pilot(ways)
        # The way that was left at the last progress, and how long the robot has tried since.
        self._nearest_m = math.inf
        self._tried_s = 0.0
        # The pose and time of the last step; the pose is None before the first.
        self._last_pose: Pose | None = None
        self._last_s = 0.0

    def route(self, start: Point) -> list[Point]:
        """Return the remaining waypoints."""
        return self._pilot.route(start)

    def steer(self, pose: Pose, now_s: float) -> Velocity | None:
        """Return the next velocity, or None if the path is blocked."""
        x_m, y_m, _ = pose
        here = x_m, y_m
        apart_m = math.dist(here, self.end)
        self.left_m = max(apart_m, self._map.way_m(*here, *self.end))
        beside = apart_m < BESIDE_M
        self._track_progress(pose, now_s, beside)
        if beside and self._tried_s > BESIDE_S:
            self.end = here
            return 0.0, 0.0
        if self._tried_s > PATIENCE_S:
            self._tried_s -= RETRY_S
            return None
        return self._pilot.drive(pose, self.end, self._scan(), now_s)

    def _track_progress(self, pose: Pose, now_s: float, beside: bool) -> None:
        if self.left_m < self._nearest_m - PROGRESS_M:
            self._nearest_m = self.left_m
            self._tried_s = 0.0
        elif self._last_pose is not None and (beside or math.dist(pose, self._last_pose) > STILL):
            # The time of a robot that is held does not count; the model's progress check ends that.
            self._tried_s += min(now_s - self._last_s, STEP_MAX_S)
        self._last_pose = pose
        self._last_s = now_s


class ArenaChassis:
    """
    A robot of a simulator, as a `Chassis` of the Nav2 model; set `bodies` before each step.

    :ivar localization: the source of the robot's estimated pose; None for the true pose.
    """

    bodies: Bodies

    def __init__(self, ways: Map, robot: str) -> None:
        self.trip: Trip | None = None
        self.localization: Localization | None = None
        self._map = ways
        self._robot = robot
        # The goal of `trip`.
        self._goal: Pose | None = None

    def pose(self, now_s: float) -> Pose | None:
        """Return the estimate, if it is up to date."""
        return self.estimate() if self.bodies.has_pose(self._robot, now_s) else None

    def estimate(self) -> Pose:
        """Return the pose that a lookup at the present time gives."""
        true = self.bodies.pose(self._robot)
        return true if self.localization is None else self.localization.pose(true)

    def newest_estimate(self) -> Pose:
        """Return the pose that a lookup of the newest transform gives."""
        true = self.bodies.pose(self._robot)
        return true if self.localization is None else self.localization.newest_pose(true)

    def has_scan(self, now_s: float) -> bool:
        """Return whether the scan is up to date."""
        return self.bodies.is_current(self._robot, now_s)

    def on_map(self, place: Point) -> bool:
        """Return whether a position is in the arena."""
        return self._map.area.contains(*place)

    def is_free(self, place: Point, now_s: float) -> bool:
        """Return whether no lidar point is within the robot's radius of a position."""
        # As in a costmap, the scan is placed at the estimate. So the error of the localization
        # moves the obstacles on the map, but not relative to the robot.
        x_m, y_m, yaw = self.estimate()
        scan = self.bodies.scan(self._robot)
        near = scan < min(LIDAR_RANGE_M, math.dist(place, (x_m, y_m)) + RADIUS_M)
        # Points are complex numbers here, relative to the robot and along the axes of the map.
        points = scan[near] * np.exp(1j * (yaw + np.flatnonzero(near) * math.tau / len(scan)))
        centre = complex(*place) - complex(x_m, y_m)
        return not (np.abs(points - centre) < RADIUS_M).any()

    def plan(self, start: Pose, goal: Pose, now_s: float) -> Trip | None:
        """Return the trip to a goal, or None if the goal is deep in a wall or walled off."""
        x_m, y_m, _ = goal
        if self.trip is None or goal != self._goal:
            start_x_m, start_y_m, _ = start
            way_m = self._map.way_m(start_x_m, start_y_m, x_m, y_m)
            if math.isinf(way_m) or self._map.to_free_m(x_m, y_m) > BESIDE_M:
                return None
            self.trip = Trip(self._map, (x_m, y_m), lambda: self.bodies.scan(self._robot))
            self._goal = goal
        return self.trip
