"""The latest true pose, odometry and scan of each robot in Gazebo; does not need ROS."""

from __future__ import annotations

from collections import defaultdict, deque
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.simulation.embedded.physics import LIDAR_RANGE_M, RAYS

# The navigator stops a robot whose pose or scan is older than this, in simulated time.
AGE_MAX_S = 1.5
HISTORY = 50


class GazeboBodies:
    """The navigator's view of Gazebo (`trip.Bodies`), and the input of the localization."""

    def __init__(self) -> None:
        self._truth: dict[str, deque[tuple[float, Pose]]] = {}
        self._odometry: dict[str, deque[tuple[float, Pose]]] = defaultdict(
            lambda: deque(maxlen=HISTORY)
        )
        self._scans: dict[str, tuple[float, NDArray[np.float64]]] = {}

    def add_truth(self, robot: str, time_s: float, pose: Pose) -> None:
        """Record a robot's pose in the world."""
        _append(self._truth.setdefault(robot, deque(maxlen=HISTORY)), time_s, pose)

    def add_odometry(self, robot: str, time_s: float, pose: Pose) -> None:
        """Record a robot's pose in its `odom` frame."""
        _append(self._odometry[robot], time_s, pose)

    def add_scan(self, robot: str, time_s: float, points: NDArray[np.float64]) -> None:
        """Record the points of a scan, shape (n, 3), in the robot's base frame."""
        rays = np.rint(np.arctan2(points[:, 1], points[:, 0]) * RAYS / math.tau).astype(int)
        ranges = np.full(RAYS, LIDAR_RANGE_M)
        np.minimum.at(ranges, rays % RAYS, np.hypot(points[:, 0], points[:, 1]))
        self._scans[robot] = time_s, ranges

    def take_pair(self, robot: str) -> tuple[float, Pose, Pose] | None:
        """Return (time, true pose, odometry) for the newest unused odometry with ground truth."""
        truth, waiting, newest = self._truth.get(robot), self._odometry[robot], None
        while truth and waiting and waiting[0][0] <= truth[-1][0]:
            newest = waiting.popleft()
        if not truth or newest is None:
            return None
        time_s, odometry = newest
        end_s, end = truth[-1]
        for start_s, start in reversed(truth):
            if start_s <= time_s:
                share = (time_s - start_s) / (end_s - start_s) if end_s > start_s else 0.0
                x_m, y_m = (start[n] + share * (end[n] - start[n]) for n in (0, 1))
                yaw = start[2] + share * math.remainder(end[2] - start[2], math.tau)
                return time_s, (x_m, y_m, yaw), odometry
            end_s, end = start_s, start
        return None

    def has_pose(self, robot: str, now_s: float) -> bool:
        """Return whether the robot's true pose is up to date."""
        return robot in self._truth and abs(now_s - self._truth[robot][-1][0]) <= AGE_MAX_S

    def is_current(self, robot: str, now_s: float) -> bool:
        """Return whether both pose and scan are up to date."""
        scanned = robot in self._scans and abs(now_s - self._scans[robot][0]) <= AGE_MAX_S
        return scanned and self.has_pose(robot, now_s)

    def pose(self, robot: str) -> Pose:
        """Return the latest true pose."""
        return self._truth[robot][-1][1]

    def scan(self, robot: str) -> NDArray[np.float64]:
        """Return the latest scan, in the form of `Physics.scan`."""
        return self._scans[robot][1]


def _append(history: deque[tuple[float, Pose]], time_s: float, pose: Pose) -> None:
    if history and time_s < history[-1][0]:  # the world was reset
        history.clear()
    history.append((time_s, pose))
