"""
Turns a path over waypoints into a line that a controller follows without a stop.

Short zigzags become straight, and corners become arcs, where the walls and the caller allow it.
Within this module a point is a complex number, in m.
"""

from __future__ import annotations

import cmath
from collections.abc import Callable, Sequence
from itertools import pairwise
import math
from typing import NamedTuple

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap

# A shortcut spans at most this many spacings, because it takes two lanes of an aisle.
SHORTCUT_SPACINGS = 3.3
# A shortcut must be this much shorter than the steps that it replaces.
SHORTCUT_GAIN_M = 0.03
# A shortcut must not create a sharper turn than this, or the robot might have to stop there.
SHORTCUT_TURN_RAD = 0.9
# A controller drives through a smaller turn without an arc. A larger one is made on the spot.
TURN_MIN_RAD = 0.6
TURN_MAX_RAD = 1.8
# The radii that are tried. Regulated Pure Pursuit keeps its speed on the first. Both of Nav2's
# controllers cut a tighter arc than the last by more than 0.1 m.
RADII_M = (0.9, 0.7, 0.55)
# An arc consists of chords that turn by at most this much.
CHORD_RAD = 0.4
# An arc that would leave a shorter straight piece takes that piece too.
PIECE_MIN_M = 0.1
# A new line keeps this share of the lanes' gap to the walls, and at least WALL_GAP_MIN_M.
WALL_GAP_SHARE = 0.75
WALL_GAP_MIN_M = 0.15


class LinePoint(NamedTuple):
    """A point of a line. `along` is its place on the original path: 2.5 is between 2 and 3."""

    at: complex
    along: float

    @property
    def point(self) -> Point:
        """The coordinates."""
        return self.at.real, self.at.imag

    def towards(self, other: LinePoint, share: float) -> LinePoint:
        """Return the point at a share of the straight way to another."""
        return LinePoint(
            self.at + share * (other.at - self.at), self.along + share * (other.along - self.along)
        )


# Returns whether a robot may drive straight from one point to another.
StepTest = Callable[[LinePoint, LinePoint], bool]


def wall_room_m(roadmap: Roadmap) -> float:
    """Return the distance that a line beside the graph should keep from the walls."""
    lane_gap_m = roadmap.graph.spacing / 2 - roadmap.radius
    return roadmap.radius + max(WALL_GAP_MIN_M, WALL_GAP_SHARE * lane_gap_m)


def smoothed(
    roadmap: Roadmap,
    path: Sequence[Point],
    is_allowed: StepTest = lambda start, end: True,
    heading: complex = 0j,
) -> list[LinePoint]:
    """
    Return the line for a path, with the same ends. The lanes of a route graph stay as drawn.

    :param heading: the direction in which the robot drives onto the path; 0 if it stands there.
    """
    line = [LinePoint(complex(*point), index) for index, point in enumerate(path)]
    if roadmap.graph.is_route_graph or len(line) < 3:
        return line
    room_m = wall_room_m(roadmap)

    def is_free(start: LinePoint, end: LinePoint) -> bool:
        has_room = roadmap.floor.clearance_along(start.point, end.point, room_m) >= room_m
        return has_room and is_allowed(start, end)

    line = _straightened(line, SHORTCUT_SPACINGS * roadmap.graph.spacing, is_free, heading)
    return _rounded(line, is_free)


def _straightened(
    line: list[LinePoint], length_max_m: float, is_free: StepTest, heading: complex
) -> list[LinePoint]:
    """Take the longest free shortcut from each point."""
    kept = [0]
    while (start := kept[-1]) < len(line) - 1:
        ends = []
        way_m = 0.0
        for end in range(start + 1, len(line)):
            way_m += abs(line[end].at - line[end - 1].at)
            straight_m = abs(line[end].at - line[start].at)
            if straight_m > length_max_m:
                break
            if PIECE_MIN_M <= straight_m <= way_m - SHORTCUT_GAIN_M and not _adds_corner(
                line, start, end, heading
            ):
                ends.append(end)
        free = (end for end in reversed(ends) if is_free(line[start], line[end]))
        kept.append(next(free, start + 1))
        heading = line[kept[-1]].at - line[start].at
    return [line[index] for index in kept]


def _adds_corner(line: list[LinePoint], start: int, end: int, heading: complex) -> bool:
    """Return whether a shortcut makes the turn at one of its ends sharp, or sharper."""
    shortcut = line[end].at - line[start].at
    first = line[start + 1].at - line[start].at
    last = line[end].at - line[end - 1].at
    onward = line[min(end + 1, len(line) - 1)].at - line[end].at
    return any(
        abs(_angle_rad(beside, shortcut)) > max(SHORTCUT_TURN_RAD, abs(_angle_rad(beside, step)))
        for beside, step in ((heading, first), (onward, last))
    )


def _angle_rad(one: complex, other: complex) -> float:
    """Return the signed angle from one direction to another; 0 if one of them is missing."""
    return cmath.phase(other / one) if one and other else 0.0


def _rounded(line: list[LinePoint], is_free: StepTest) -> list[LinePoint]:
    """Replace each corner by the widest free arc."""
    turns_rad = [0.0, *map(_turn_to_round_rad, line, line[1:], line[2:]), 0.0]
    # How far from its corner an arc of radius 1 begins and ends.
    reaches = [math.tan(abs(turn_rad) / 2) for turn_rad in turns_rad]
    result = line[:1]
    for index in range(1, len(line) - 1):
        before = result[-1]
        corner, after = line[index : index + 2]
        chosen = [corner]
        if reach := reaches[index]:
            # The next corner needs its share of the step between the two.
            ahead_m = abs(after.at - corner.at) / (reach + reaches[index + 1])
            widest_m = min(abs(corner.at - before.at) / reach, ahead_m)
            radii_m = dict.fromkeys(min(radius_m, widest_m) for radius_m in RADII_M)
            arcs = (_arc(before, corner, after, x) for x in radii_m if x >= RADII_M[-1])
            chosen = next((x for x in arcs if all(is_free(*y) for y in pairwise(x))), chosen)
        result += [each for each in chosen if each not in (before, after)]
    return [*result, line[-1]]


def _turn_rad(before: LinePoint, corner: LinePoint, after: LinePoint) -> float:
    """Return the turn at a corner; it is positive to the left."""
    return _angle_rad(corner.at - before.at, after.at - corner.at)


def _turn_to_round_rad(before: LinePoint, corner: LinePoint, after: LinePoint) -> float:
    turn_rad = _turn_rad(before, corner, after)
    return turn_rad if TURN_MIN_RAD < abs(turn_rad) < TURN_MAX_RAD else 0.0


def _arc(
    before: LinePoint, corner: LinePoint, after: LinePoint, radius_m: float
) -> list[LinePoint]:
    """Return the points of an arc that touches both steps of a corner."""
    turn_rad = _turn_rad(before, corner, after)
    reach_m = radius_m * math.tan(abs(turn_rad) / 2)
    start = corner.towards(before, reach_m / abs(before.at - corner.at))
    end = corner.towards(after, reach_m / abs(after.at - corner.at))
    direction = (corner.at - start.at) / reach_m
    centre = start.at + direction * 1j * math.copysign(radius_m, turn_rad)
    chords = math.ceil(abs(turn_rad) / CHORD_RAD)
    inner = [
        LinePoint(
            centre + (start.at - centre) * cmath.rect(1.0, turn_rad * number / chords),
            start.towards(end, number / chords).along,
        )
        for number in range(1, chords)
    ]
    first = before if abs(start.at - before.at) < PIECE_MIN_M else start
    last = after if abs(end.at - after.at) < PIECE_MIN_M else end
    return [first, *inner, last]
