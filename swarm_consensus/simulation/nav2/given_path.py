"""A goal of `follow_path`, as the base of the controllers. No ROS."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from itertools import accumulate, pairwise
import math
from typing import ClassVar, Self

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.simulation.nav2.course import Velocity

# Half the local costmap. The controller looks for the robot only on this much of the path.
SEARCH_M = 1.5
# That search does not get past a wider gap between two poses.
GAP_M = 0.6
# The controller's server tolerates an obstacle for this long.
TOLERATED_S = 0.3


class GivenPath(ABC):
    """
    A `PlannedPath` through given poses, with the controller that follows it.

    :param is_free: returns whether the robot's centre may be at a place at a time.
    """

    # Whether the controller itself tests for the goal tolerance, and only turns from then on.
    checks_goal: ClassVar[bool]

    def __init__(
        self, poses: Sequence[Pose], is_free: Callable[[Point, float], bool], speed_mps: float = 0.5
    ) -> None:
        self._points = [(x_m, y_m) for x_m, y_m, _ in poses]
        # The length of the path up to each point.
        self._along_m = [0.0, *accumulate(math.dist(a, b) for a, b in pairwise(self._points))]
        self._is_free = is_free
        self.speed_mps = speed_mps
        # The index of the point that is nearest to the robot; it never decreases.
        self._nearest = 0
        self.end = self._points[-1]
        _, _, self.yaw = poses[-1]
        self.left_m = self._along_m[-1]

    @property
    def waypoints(self) -> tuple[Point, ...]:
        """The poses that are not passed yet."""
        return tuple(self._points[self._nearest :])

    def locate(self, place: Point) -> bool:
        """Drop the poses that the robot has passed, and return whether it is near the path."""
        points = self._points
        along_m = self._along_m
        search_end_m = along_m[self._nearest] + SEARCH_M
        last = self._nearest
        for next_m in along_m[last + 1 :]:
            if next_m > search_end_m or next_m > along_m[last] + GAP_M:
                break
            last += 1
        candidates = range(self._nearest, last + 1)
        self._nearest = min(candidates, key=lambda index: math.dist(points[index], place))
        self.left_m = along_m[-1] - along_m[self._nearest]
        return math.dist(points[self._nearest], place) <= SEARCH_M

    @abstractmethod
    def steer(self, pose: Pose, now_s: float) -> Velocity | None:
        """Return the velocity after `locate`, or None if the controller reports an obstacle."""

    @abstractmethod
    def turn(self, off_rad: float, now_s: float) -> Velocity:
        """Return the velocity of a robot at the end that is this far from the last heading."""

    @abstractmethod
    def take_over(self, replaced: Self) -> None:
        """Keep the state of the controller that outlasts a replaced goal."""

    def _aim(self, here: Point, lookahead_m: float) -> Point:
        """Return where the path leaves the lookahead circle, or its end."""
        # The last point within the circle, and its distance from the robot.
        inside = self._points[self._nearest]
        inside_m = 0.0
        for point in self._points[self._nearest :]:
            away_m = math.dist(point, here)
            if away_m >= lookahead_m:
                share = (lookahead_m - inside_m) / (away_m - inside_m)
                from_x, from_y = inside
                to_x, to_y = point
                return from_x + share * (to_x - from_x), from_y + share * (to_y - from_y)
            inside = point
            inside_m = away_m
        return self.end
