"""How a robot joins the graph from where it should not be, or where it cannot turn round."""

from __future__ import annotations

import cmath
import math

from swarm_consensus.core.base.geometry.types import Point, Pose, bearing
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap

# A robot leaves a keepout zone by itself if free floor is this near.
EXIT_MAX_M = 1.5
# The way out is searched in steps of this length, and in this many directions.
_EXIT_STEP_M = 0.1
_EXIT_DIRECTIONS = 24
# Turns that differ by less than this count as equal.
_STRAIGHT_RAD = 0.05
# A line may lack this much clearance.
_TOLERANCE_M = 0.005


def way_out(roadmap: Roadmap, pose: Pose) -> Point | None:
    """Return the nearest point that joins the graph, if a short line without a wall leads there."""
    x_m, y_m, _ = pose
    here = x_m, y_m
    walls = roadmap.floor.without_keepout
    room_m = walls.clearance(here, roadmap.drive_radius) - _TOLERANCE_M
    if room_m <= 0.0:
        return None
    for step in range(1, round(EXIT_MAX_M / _EXIT_STEP_M) + 1):
        for direction in range(_EXIT_DIRECTIONS):
            yaw = math.tau * direction / _EXIT_DIRECTIONS
            end = complex(x_m, y_m) + cmath.rect(step * _EXIT_STEP_M, yaw)
            point = round(end.real, 3), round(end.imag, 3)
            if not roadmap.fits(point) or walls.clearance_along(here, point, room_m) < room_m:
                continue
            may_turn = roadmap.outline is None or roadmap.outline.may_turn(walls, pose, yaw)
            if may_turn and roadmap.reaches(point):
                return point
    return None


def departures(roadmap: Roadmap, pose: Pose) -> list[int]:
    """Return the waypoints that a robot can drive to and go on from, the nearest first."""
    x_m, y_m, facing = pose
    here = x_m, y_m
    outline = roadmap.outline
    if outline is None or roadmap.can_turn_round(here):
        return roadmap.entries(here)
    floor = roadmap.floor
    room_m = floor.clearance(here, roadmap.drive_radius) - _TOLERANCE_M

    def is_possible(waypoint: int) -> bool:
        point = roadmap.point(waypoint)
        yaw = bearing(here, point)
        if room_m <= 0.0 or math.dist(here, point) < _EXIT_STEP_M:
            return False
        if floor.clearance_along(here, point, room_m) < room_m:
            return False
        heading = roadmap.graph.headings.get(waypoint)
        if heading is not None and outline.turn_gap_m(floor, point, yaw, heading) <= 0.0:
            return False
        return outline.may_turn(floor, pose, yaw)

    # A turn that only just fits on the map wedges a real robot, so it takes the smallest one.
    turns_rad = {
        waypoint: abs(math.remainder(bearing(here, roadmap.point(waypoint)) - facing, math.tau))
        for waypoint in roadmap.nearest_that(here, is_possible, tight=True)
    }
    limit_rad = min(turns_rad.values(), default=0.0) + _STRAIGHT_RAD
    return [waypoint for waypoint, turn_rad in turns_rad.items() if turn_rad <= limit_rad]
