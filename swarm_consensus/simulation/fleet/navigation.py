"""
The planner and the costmaps of a simulated robot's Nav2.

As with Nav2, each plan leads around the robots that the lidar sees, if there is room. Its line is
as smooth as a route, and the same controller follows it, so that the two can be compared.
Robots that meet in a door block each other until a recovery happens to part them.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import takewhile
import math

import numpy as np

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.features.fleet.routes.driving.legs import dense
from swarm_consensus.features.fleet.site.graph.curves import smoothed
from swarm_consensus.features.fleet.site.graph.exits import departures
from swarm_consensus.simulation.fleet.body import ROBOT_GAP_M, KinematicBody
from swarm_consensus.simulation.fleet.detours import REACH_M, detour
from swarm_consensus.simulation.fleet.floor import FloorBody, position_of
from swarm_consensus.simulation.nav2.given_path import GivenPath
from swarm_consensus.simulation.nav2.localization import transferred
from swarm_consensus.simulation.nav2.planned_path import ControlledPath

# A path may end this far from an occupied goal, as with Nav2's default planner.
TOLERANCE_M = 0.5
# The number of places at that distance which the planner tries.
RING_PLACES = 12
# A costmap's padding and its cells bring walls this much nearer.
COSTMAP_PADDING_M = 0.04
# The controller gets the path up to this waypoint.
NEAR_WAYPOINTS = 8
# The planner leaves the graph if the robot would pass another one, or a wall, with a smaller gap.
PASSING_GAP_M = 0.4
WALL_PASSING_GAP_M = 0.1


class RoadmapChassis:
    """
    Plans on the site's graph; implements `Chassis`.

    :ivar ghosts: the places of robots that have left, but that the costmap keeps until it is
        cleared, as the stock one does if the rays behind them have no return. Add one as a fault.
    """

    def __init__(self, body: KinematicBody, speed_mps: float, controller: type[GivenPath]) -> None:
        self._controller = controller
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

    def plan(self, start: Pose, goal: Pose, now_s: float) -> ControlledPath | None:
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
        points[-1] = end
        near = [each.point for each in smoothed(roadmap, points[:NEAR_WAYPOINTS])]
        _, _, yaw = goal
        line = self._around([(x, y) for x, y, _ in dense(near, yaw, self._speed_mps)], robots)
        controller = self._controller(
            dense(line, yaw, self._speed_mps), self.is_free, self._speed_mps
        )
        return ControlledPath(controller, points[NEAR_WAYPOINTS:], now_s)

    def _around(self, line: list[Point], robots: Sequence[FloorBody]) -> list[Point]:
        """Replace the beginning of a dense line by a detour, if it needs one and there is one."""
        body = self._body
        estimate = body.estimate
        ahead = takewhile(lambda each: math.dist(each, line[0]) < REACH_M, line)
        places = [transferred(each, estimate, body.at) for each in ahead]
        wall_gap_m = body.floor.walls_m(np.array(places)).min() - body.half_width_m
        is_apart = all(self._is_apart(each, robots, PASSING_GAP_M) for each in places)
        if is_apart and wall_gap_m >= WALL_PASSING_GAP_M:
            return line
        way = detour(body, places[-1], robots)
        if way is None:
            return line
        return [*(transferred(each, body.at, estimate) for each in way), *line[len(places) - 1 :]]

    def _end_of_path(self, here: Point, goal: Point, robots: Sequence[FloorBody]) -> Point | None:
        """Return the goal, or the nearest free place around it if a robot stands there."""
        body = self._body
        x_m, y_m = transferred(goal, body.estimate, body.at)
        if self._is_apart((x_m, y_m), robots, ROBOT_GAP_M):
            return goal
        angles = [step * math.tau / RING_PLACES for step in range(RING_PLACES)]
        ring = [
            (x_m + TOLERANCE_M * math.cos(angle), y_m + TOLERANCE_M * math.sin(angle))
            for angle in angles
        ]
        free = [
            transferred(place, body.at, body.estimate)
            for place in ring
            if self._is_apart(place, robots, 0.0) and body.floor.wall_m(place) > body.radius_m
        ]
        return min(free, key=lambda place: math.dist(place, here), default=None)

    def _is_apart(self, place: Point, others: Sequence[FloorBody], gap_m: float) -> bool:
        """Return whether the robot's circle at a place would have a gap to some bodies."""
        least_m = self._body.radius_m + gap_m
        return all(math.dist(place, position_of(x)) >= least_m + x.radius_m for x in others)
