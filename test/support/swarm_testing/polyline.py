"""A simple path follower, for tests of the model of Nav2 that need no real controller."""

from collections.abc import Sequence
from itertools import pairwise
import math

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.core.base.values import value
from swarm_consensus.simulation.nav2.course import SPOT_TURN_RAD, Velocity, turn_rate

# A waypoint counts as passed within this distance.
PASSED_M = 0.2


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

    def toward(self, yaw: float, pose: Pose) -> Velocity:
        """Return the velocity for driving in a direction."""
        _, _, facing = pose
        off_rad = math.remainder(yaw - facing, math.tau)
        speed_mps = self._speed_mps if abs(off_rad) < SPOT_TURN_RAD else 0.0
        return speed_mps, turn_rate(off_rad)
