"""A trip of one robot to one goal, ending in arrival or a failure reason. No ROS."""

from __future__ import annotations

import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.simulation.embedded.arena import Place, Pose
from swarm_consensus.simulation.node.pilot import Map, Pilot

# Goal tolerances, similar to the Nav2 default of 0.25 m; an occupied goal is reached next to it.
REACHED_M, REACHED_RAD = 0.2, 0.2
# Distance from the centre of an object at which a robot stands clear of it.
BESIDE_M, BESIDE_S = 0.9, 3.0
PROGRESS_M = 0.1
# The trip fails after this long without progress.
PATIENCE_S = 20.0


class Trip:
    """
    The state of a robot driving to a goal.

    :param place: x, y and yaw in the map frame.
    :ivar outcome: None while driving, '' on arrival, otherwise the failure reason.
    :ivar left_m: remaining path length.
    """

    def __init__(self, ways: Map, place: Pose, now_s: float) -> None:
        self.outcome: str | None = None
        self.left_m = math.inf
        self._ways = ways
        self._pilot = Pilot(ways)
        self._place = place
        self._nearest_m = math.inf
        self._nearer_s = now_s
        self._there = False
        x_m, y_m, _ = place
        if not ways.area.contains(x_m, y_m):
            self.outcome = f'the place {x_m:.2f}, {y_m:.2f} is outside the map'

    def route(self, start: Place) -> list[Place]:
        """Return the remaining waypoints."""
        return [] if self._there else self._pilot.route(start)

    def drive(self, pose: Pose, scan: NDArray[np.float64], now_s: float) -> tuple[float, float]:
        """
        Return the next linear (m/s) and angular (rad/s) velocity.

        :param scan: the robot's lidar ranges.
        """
        here, there = pose[:2], self._place[:2]
        apart_m = math.dist(here, there)
        self.left_m = max(apart_m, self._ways.way_m(*here, *there))
        if self.left_m < self._nearest_m - PROGRESS_M:
            self._nearest_m, self._nearer_s = self.left_m, now_s
        waited_s = now_s - self._nearer_s
        if apart_m < REACHED_M or (apart_m < BESIDE_M and waited_s > BESIDE_S):
            self._there = True
        if self._there:
            turn = math.remainder(self._place[2] - pose[2], math.tau)
            if abs(turn) > REACHED_RAD:
                return 0.0, max(-1.5, min(1.5, 2.5 * turn))
            self.outcome = ''
        elif not math.isfinite(self.left_m):
            self.outcome = 'there is no path to the goal'
        elif waited_s > PATIENCE_S:
            self.outcome = f'the robot has made no progress for {PATIENCE_S:g} s'
        if self.outcome is not None:
            return 0.0, 0.0
        return self._pilot.drive(pose, there, scan, now_s)
