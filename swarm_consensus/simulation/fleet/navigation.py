"""
The planner and the controller of a simulated robot's Nav2.

As with Nav2, a robot drives around the robots that it sees if there is room, and halts otherwise.
Robots that meet in a door block each other until a recovery happens to part them.
"""

from __future__ import annotations

from collections.abc import Sequence
import math

from swarm_consensus.core.geometry.types import Point, Pose
from swarm_consensus.features.site.graph.exits import departures
from swarm_consensus.simulation.fleet.body import ROBOT_GAP_M, KinematicBody
from swarm_consensus.simulation.fleet.floor import FloorBody, position_of
from swarm_consensus.simulation.nav2.course import Polyline, Velocity, turn_rate
from swarm_consensus.simulation.nav2.localization import transferred
from swarm_consensus.simulation.nav2.model import REST

# A path may end this far from an occupied goal, as with Nav2's default planner.
TOLERANCE_M = 0.5
# The number of places at that distance which the planner tries.
RING_PLACES = 12
# The controller checks this far ahead; near the end of its path less, but at least AHEAD_MIN_M.
AHEAD_M = 0.5
AHEAD_MIN_M = 0.1
# A robot whose heading is within this angle of a clear direction need not turn first.
ALIGNED_RAD = 0.05
# A costmap's padding and its cells bring walls this much nearer.
COSTMAP_PADDING_M = 0.04
# The deviations from its path that the controller tries, in rad, the smallest first.
SWERVES = [0.0] + [side * 0.3 * step for step in range(1, 6) for side in (-1, 1)]


class LidarPath(Polyline):
    """A path whose controller avoids what the lidar sees."""

    def __init__(self, points: Sequence[Point], speed_mps: float, body: KinematicBody) -> None:
        super().__init__(points, speed_mps)
        self._body = body

    def toward(self, yaw: float, pose: Pose) -> Velocity:
        body = self._body
        ahead_m = min(AHEAD_M, max(AHEAD_MIN_M, self.left_m - AHEAD_MIN_M))
        clear = next((yaw + each for each in SWERVES if body.is_clear(yaw + each, ahead_m)), None)
        if clear is None:
            return REST
        _, _, heading = pose
        turn = math.remainder(clear - heading, math.tau)
        if abs(turn) > ALIGNED_RAD and not body.is_clear(heading, ahead_m):
            return 0.0, turn_rate(turn)
        linear, angular = super().toward(clear, pose)
        # Slow down in time to stop at the end.
        return min(linear, self.left_m), angular


class RoadmapChassis:
    """
    Plans on the site's graph; implements `Chassis`.

    :ivar ghosts: the places of robots that have left, but that the costmap keeps until it is
        cleared, as the stock one does if the rays behind them have no return. Add one as a fault.
    """

    def __init__(self, body: KinematicBody, speed_mps: float) -> None:
        self.ghosts: list[Point] = []
        self._body = body
        self._speed_mps = speed_mps

    def pose(self, now_s: float) -> Pose:
        return self._body.estimate

    def has_scan(self, now_s: float) -> bool:
        return self._body.lidar_works

    def on_map(self, place: Point) -> bool:
        return self._body.floor.walls.contains(place)

    def is_free(self, place: Point, now_s: float) -> bool:
        body = self._body
        # The lidar measures from the true pose.
        true_place = transferred(place, body.estimate, body.at)
        near = body.floor.beside(body, math.dist(true_place, body.position))
        if not self._is_apart(true_place, near, 0.0):
            return False
        if any(math.dist(true_place, ghost) < 2 * body.radius_m for ghost in self.ghosts):
            return False
        return body.floor.wall_m(true_place) >= body.half_width_m + COSTMAP_PADDING_M

    def plan(self, start: Pose, goal: Pose, now_s: float) -> LidarPath | None:
        roadmap = self._body.roadmap
        here = start[:2]
        if roadmap.can_turn_round(here):
            points = roadmap.path(here, goal[:2])
        else:
            points = roadmap.path_over(here, departures(roadmap, start), goal[:2])
        if points is None:
            return None
        robots = self._body.sees()
        end = self._end_of_path(here, goal[:2], robots)
        if end is None:
            return None
        # The controller could not reach a waypoint next to another robot.
        between = [each for each in points[1:-1] if self._is_apart(each, robots, 2 * ROBOT_GAP_M)]
        return LidarPath([here, *between, end], self._speed_mps, self._body)

    def _end_of_path(self, here: Point, goal: Point, robots: Sequence[FloorBody]) -> Point | None:
        """Return the goal, or the nearest free place around it if a robot stands there."""
        if self._is_apart(goal, robots, ROBOT_GAP_M):
            return goal
        body = self._body
        x_m, y_m = goal
        angles = [step * math.tau / RING_PLACES for step in range(RING_PLACES)]
        ring = [
            (x_m + TOLERANCE_M * math.cos(angle), y_m + TOLERANCE_M * math.sin(angle))
            for angle in angles
        ]
        free = [
            place
            for place in ring
            if self._is_apart(place, robots, 0.0) and body.floor.wall_m(place) > body.radius_m
        ]
        return min(free, key=lambda place: math.dist(place, here), default=None)

    def _is_apart(self, place: Point, others: Sequence[FloorBody], gap_m: float) -> bool:
        """Return whether the robot's circle at a place would have a gap to some bodies."""
        least_m = self._body.radius_m + gap_m
        return all(math.dist(place, position_of(x)) >= least_m + x.radius_m for x in others)
