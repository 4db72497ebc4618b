"""Nav2's Regulated Pure Pursuit controller with its default parameters. No ROS."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import accumulate, pairwise
import math

from swarm_consensus.core.geometry.types import Point, Pose
from swarm_consensus.simulation.nav2.course import Velocity, advance, turn_rate

LOOKAHEAD_M = 0.6
# Half the local costmap. The controller looks for the robot only on this much of the path.
SEARCH_M = 1.5
# It slows down in curves below this radius, and on the approach to the end; each has a least speed.
CURVE_M, CURVE_MPS, APPROACH_MPS = 0.9, 0.25, 0.05
# It checks its arc for collisions at these times ahead.
CHECKS_S = (0.5, 1.0)


class PurePursuit:
    """
    A `PlannedPath` through given poses. It cuts corners and makes no detour.

    :param is_free: returns whether the robot's centre may be at a place at a time.
    """

    def __init__(
        self, poses: Sequence[Pose], is_free: Callable[[Point, float], bool], speed_mps: float = 0.5
    ) -> None:
        self._points = [(x_m, y_m) for x_m, y_m, _ in poses]
        self._along = [0.0, *accumulate(math.dist(a, b) for a, b in pairwise(self._points))]
        self._is_free, self._speed_mps = is_free, speed_mps
        self._at = 0
        self.end, self.yaw, self.left_m = self._points[-1], poses[-1][2], self._along[-1]

    @property
    def waypoints(self) -> tuple[Point, ...]:
        """The poses that are not passed yet."""
        return tuple(self._points[self._at :])

    def locate(self, place: Point) -> bool:
        """Drop the poses that the robot has passed, and return whether it is near the path."""
        along, last = self._along, self._at
        # Like the real controller, it does not get past a gap that exceeds the lookahead.
        while last + 1 < len(along) and along[last + 1] <= min(
            along[self._at] + SEARCH_M, along[last] + LOOKAHEAD_M
        ):
            last += 1
        self._at = min(range(self._at, last + 1), key=lambda n: math.dist(self._points[n], place))
        self.left_m = along[-1] - along[self._at]
        return math.dist(self._points[self._at], place) <= SEARCH_M

    def steer(self, pose: Pose, now_s: float) -> Velocity | None:
        """Return the velocity after `locate`, or None if an obstacle is on the robot's arc."""
        here = pose[:2]
        aim = self._aim(here)
        away_m = max(math.dist(aim, here), 1e-6)
        off = math.remainder(math.atan2(aim[1] - here[1], aim[0] - here[0]) - pose[2], math.tau)
        if abs(off) > math.pi / 4:
            return 0.0, turn_rate(off)
        curvature, top = 2.0 * math.sin(off) / away_m, self._speed_mps
        linear = max(min(CURVE_MPS, top), top / max(1.0, CURVE_M * abs(curvature)))
        if self.left_m < LOOKAHEAD_M:
            linear = min(linear, max(APPROACH_MPS, top * away_m / LOOKAHEAD_M))
        for time_s in CHECKS_S:
            # The chord of an arc points along half of its turn.
            on_arc = advance(pose, (linear, linear * curvature / 2), time_s)
            if not self._is_free(on_arc[:2], now_s):
                return None
        return linear, linear * curvature

    def _aim(self, here: Point) -> Point:
        """Return where the path leaves the lookahead circle, or its end."""
        inside, inside_m = self._points[self._at], 0.0
        for point in self._points[self._at :]:
            if (away_m := math.dist(point, here)) >= LOOKAHEAD_M:
                share = (LOOKAHEAD_M - inside_m) / (away_m - inside_m)
                x_m, y_m = (a + share * (b - a) for a, b in zip(inside, point, strict=True))
                return x_m, y_m
            inside, inside_m = point, away_m
        return self.end
