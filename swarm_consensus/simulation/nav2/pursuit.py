"""Nav2's Regulated Pure Pursuit controller with its default parameters. No ROS."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import accumulate, pairwise
import math

from swarm_consensus.core.geometry.types import Point, Pose
from swarm_consensus.simulation.nav2.course import SPOT_TURN_RAD, Velocity, advance, turn_rate

# The controller aims at the point of the path at this distance.
LOOKAHEAD_M = 0.6
# Half the local costmap. The controller looks for the robot only on this much of the path.
SEARCH_M = 1.5
# The robot slows down in curves below this radius, but not below CURVE_MPS.
CURVE_M = 0.9
CURVE_MPS = 0.25
# The robot slows down on the approach to the end, but not below this speed.
APPROACH_MPS = 0.05
# The controller checks the robot's arc for collisions at these times ahead.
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
        # The length of the path up to each point.
        self._along_m = [0.0, *accumulate(math.dist(a, b) for a, b in pairwise(self._points))]
        self._is_free = is_free
        self._speed_mps = speed_mps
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
        # Like the real controller, the search does not get past a gap that exceeds the lookahead.
        for next_m in along_m[last + 1 :]:
            if next_m > search_end_m or next_m > along_m[last] + LOOKAHEAD_M:
                break
            last += 1
        candidates = range(self._nearest, last + 1)
        self._nearest = min(candidates, key=lambda index: math.dist(points[index], place))
        self.left_m = along_m[-1] - along_m[self._nearest]
        return math.dist(points[self._nearest], place) <= SEARCH_M

    def steer(self, pose: Pose, now_s: float) -> Velocity | None:
        """Return the velocity after `locate`, or None if an obstacle is on the robot's arc."""
        x_m, y_m, yaw = pose
        here = x_m, y_m
        aim = self._aim(here)
        aim_x_m, aim_y_m = aim
        off_rad = math.remainder(math.atan2(aim_y_m - y_m, aim_x_m - x_m) - yaw, math.tau)
        if abs(off_rad) > SPOT_TURN_RAD:
            return 0.0, turn_rate(off_rad)
        away_m = max(math.dist(aim, here), 1e-6)
        curvature = 2.0 * math.sin(off_rad) / away_m
        speed_mps = self._regulated_mps(curvature, away_m)
        turn_radps = speed_mps * curvature
        for time_s in CHECKS_S:
            # The chord of an arc points along half of its turn.
            arc_x_m, arc_y_m, _ = advance(pose, (speed_mps, turn_radps / 2), time_s)
            if not self._is_free((arc_x_m, arc_y_m), now_s):
                return None
        return speed_mps, turn_radps

    def _regulated_mps(self, curvature: float, away_m: float) -> float:
        """Return the speed on an arc to an aim at `away_m`, lower in a curve and near the end."""
        top_mps = self._speed_mps
        speed_mps = max(min(CURVE_MPS, top_mps), top_mps / max(1.0, CURVE_M * abs(curvature)))
        if self.left_m < LOOKAHEAD_M:
            return min(speed_mps, max(APPROACH_MPS, top_mps * away_m / LOOKAHEAD_M))
        return speed_mps

    def _aim(self, here: Point) -> Point:
        """Return where the path leaves the lookahead circle, or its end."""
        # The last point within the circle, and its distance from the robot.
        inside = self._points[self._nearest]
        inside_m = 0.0
        for point in self._points[self._nearest :]:
            away_m = math.dist(point, here)
            if away_m >= LOOKAHEAD_M:
                share = (LOOKAHEAD_M - inside_m) / (away_m - inside_m)
                from_x, from_y = inside
                to_x, to_y = point
                return from_x + share * (to_x - from_x), from_y + share * (to_y - from_y)
            inside = point
            inside_m = away_m
        return self.end
