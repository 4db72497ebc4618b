"""
The planner and the controller of a simulated robot's Nav2.

As with Nav2, a robot drives around the robots that it sees if there is room, and halts otherwise.
Robots that meet in a door block each other until a recovery happens to part them.
"""

from __future__ import annotations

from collections.abc import Sequence
import math

from swarm_consensus.core.geometry.types import Point, Pose
from swarm_consensus.simulation.fleet.body import ROBOT_GAP_M, KinematicBody
from swarm_consensus.simulation.nav2.course import Polyline, Velocity, turn_rate

# A path may end this far from an occupied goal, as with Nav2's default planner.
TOLERANCE_M = 0.5
# The controller checks this far ahead, and tries these deviations from its path, in rad.
AHEAD_M = 0.5
SWERVES = [0.0] + [side * 0.3 * step for step in range(1, 6) for side in (-1, 1)]


class LidarPath(Polyline):
    """A path whose controller avoids what the lidar sees."""

    def __init__(self, points: Sequence[Point], speed_mps: float, body: KinematicBody) -> None:
        super().__init__(points, speed_mps)
        self._body = body

    def toward(self, yaw: float, pose: Pose) -> Velocity:
        body, ahead_m = self._body, min(AHEAD_M, max(0.1, self.left_m - 0.1))
        clear = next((yaw + each for each in SWERVES if body.is_clear(yaw + each, ahead_m)), None)
        if clear is None:
            return 0.0, 0.0
        off = math.remainder(clear - pose[2], math.tau)
        if abs(off) > 0.05 and not body.is_clear(pose[2], ahead_m):
            return 0.0, turn_rate(off)
        linear, angular = super().toward(clear, pose)
        # Slow down in time to stop at the end.
        return min(linear, self.left_m), angular


class RoadmapChassis:
    """Plans on the site's graph; implements `Chassis`."""

    def __init__(self, body: KinematicBody, speed_mps: float) -> None:
        self._body, self._speed_mps = body, speed_mps

    def pose(self, now_s: float) -> Pose:
        return self._body.estimate

    def has_scan(self, now_s: float) -> bool:
        return self._body.lidar_works

    def on_map(self, place: Point) -> bool:
        return self._body.floor.walls.contains(place)

    def is_free(self, place: Point, now_s: float) -> bool:
        # The lidar measures from the true pose.
        body, (x_m, y_m, _) = self._body, self._body.estimate
        true, radius_m = (
            (place[0] - x_m + body.at[0], place[1] - y_m + body.at[1]),
            body.floor.radius_m,
        )
        near = body.floor.near(body, math.dist(true, body.at[:2]) + 2 * radius_m)
        apart = all(math.dist(true, each.at[:2]) >= 2 * radius_m for each in near)
        return apart and body.floor.wall_m(true) >= radius_m

    def plan(self, start: Pose, goal: Pose, now_s: float) -> LidarPath | None:
        floor, here, end = self._body.floor, start[:2], goal[:2]
        points = floor.roadmap.path(here, end)
        if points is None:
            return None
        seen, apart_m = self._body.sees(), 2 * floor.radius_m + ROBOT_GAP_M

        def vacant(place: Point, gap_m: float = 0.0) -> bool:
            return all(math.dist(place, each) >= apart_m + gap_m for each in seen)

        if not vacant(end):
            ring = [
                (end[0] + TOLERANCE_M * math.cos(turn), end[1] + TOLERANCE_M * math.sin(turn))
                for turn in (step * math.tau / 12 for step in range(12))
            ]
            ring = [x for x in ring if vacant(x, -ROBOT_GAP_M) and floor.wall_m(x) > floor.radius_m]
            if not ring:
                return None
            end = min(ring, key=lambda each: math.dist(each, here))
        between = [each for each in points[1:-1] if vacant(each, ROBOT_GAP_M)]
        return LidarPath([here, *between, end], self._speed_mps, self._body)
