"""Finds in a laser scan what blocks a path, and whether it is gone. Lengths are in m."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.geometry.uncertainty import error_m
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.routes.driving import legs
from swarm_consensus.features.fleet.routes.messages import Corners
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid

_Points = NDArray[np.float64]

# A controller stops about 0.5 m before an obstacle. The path is examined this far, in these steps.
AHEAD_M = 1.2
STEP_M = 0.05
# A controller's costmap makes the robot this much wider on each side.
PADDING_M = 0.08
# A scan point counts as a mapped wall if it is within the localization error of one.
# This is the minimum of that tolerance.
WALL_MIN_M = 0.12
# A look ahead searches for a wall around a point in steps of this length.
WALL_STEP_M = 0.08
# Points that are this near to each other belong to one obstacle.
LINK_M = 0.25
# Only points within this distance are used, since the error of the heading grows with it.
RANGE_M = 4.0
# A scan shows only the front of an obstacle. It is taken to be half as deep as wide, up to this.
DEPTH_MAX_M = 0.5
# A look ahead also covers this distance from the end of a held path, since the route continues.
BEYOND_M = 1.8
# It returns at most this many things.
THINGS_MAX = 4
# It allows for this error of the heading when it compares a point with the walls.
HEADING_ERROR_RAD = 0.03
# A path is moved away from a wall in these steps and directions, until it has this gap.
SIDESTEP_M = 0.05
WALL_GAP_M = 0.2
_DIRECTIONS = np.array([(math.cos(yaw), math.sin(yaw)) for yaw in np.arange(12) * math.tau / 12])
# An area is free if at least RAYS_MIN rays pass within CENTRE_M of its centre, and end beyond it.
CENTRE_M = 0.1
RAYS_MIN = 2


@dataclass(frozen=True, eq=False)
class FloorScan:
    """
    A laser scan in the frame of the map.

    :param directions: the unit vector of each ray, one in each row.
    :param ranges_m: inf for a ray without a return within `range_max_m`, NaN for an invalid one.
    """

    origin: Point
    directions: _Points
    ranges_m: NDArray[np.float64]
    range_max_m: float

    @cached_property
    def points(self) -> _Points:
        """The returns within RANGE_M, one in each row."""
        near = self.ranges_m < RANGE_M
        return np.asarray(self.origin + self.directions[near] * self.ranges_m[near, None])

    def sees_past(self, place: Point) -> bool:
        """Return whether the rays through a place reach beyond it."""
        offset = np.subtract(place, self.origin)
        away_m = math.hypot(*offset)
        along_m = self.directions @ offset
        through = (along_m > 0) & (away_m**2 - along_m**2 <= CENTRE_M**2)
        ranges_m = self.ranges_m[through & ~np.isnan(self.ranges_m)]
        in_range = away_m < min(RANGE_M, self.range_max_m)
        return in_range and len(ranges_m) >= RAYS_MIN and bool((ranges_m > away_m).all())


@value
class PathView:
    """
    What a scan shows on a path.

    :param is_blocked: whether anything is in the robot's way, even if only a wall of the map.
    :param obstacle: the floor that it takes, unless it is such a wall.
    """

    is_blocked: bool
    obstacle: Corners | None = None


class ObstacleFinder:
    """
    Compares the scans of one robot with the site's map.

    :param scan: returns the present scan, or None if there is none. It is called rarely.
    """

    def __init__(
        self, floor: FloorGrid, radius_m: float, scan: Callable[[], FloorScan | None]
    ) -> None:
        # A lidar does not see keepout zones.
        self._walls = floor.without_keepout
        self._radius_m = radius_m
        self._scan = scan

    def on_path(self, line: Sequence[Point], here: Point, deviation_m: float) -> PathView | None:
        """Return what is on the next part of a held path, or None without a scan."""
        scan = self._scan()
        if scan is None:
            return None
        path = _samples([here, *legs.ahead(line, here)])
        reach_m = self._radius_m + PADDING_M
        if not _near(scan.points, path, reach_m).any():
            return PathView(is_blocked=False)
        unmapped = self._unmapped(scan.points, deviation_m)
        obstacle = _near(unmapped, path, reach_m)
        if not obstacle.any():
            return PathView(is_blocked=True)
        while (grown := _near(unmapped, unmapped[obstacle], LINK_M)).sum() > obstacle.sum():
            obstacle = grown
        return PathView(is_blocked=True, obstacle=_corners(unmapped[obstacle], scan.origin))

    def things(self, deviation_m: float) -> list[Corners]:
        """Return the floor of each thing in the scan that the map lacks."""
        scan = self._scan()
        if scan is None:
            return []
        points = self._off_walls(scan, deviation_m)
        if not len(points):
            return []
        # The points are in the order of the rays, and the last one precedes the first.
        gaps_m = np.linalg.norm(points - np.roll(points, 1, axis=0), axis=1)
        starts = np.flatnonzero(gaps_m >= LINK_M)
        first = starts[0] if len(starts) else 0
        fronts = np.split(np.roll(points, -first, axis=0), starts[1:] - first)
        return [_corners(front, scan.origin) for front in fronts]

    def ahead(self, things: Sequence[Corners], line: Sequence[Point], here: Point) -> list[Corners]:
        """Return the nearest of the things that are on a held path, or near its end."""
        if not things:
            return []
        path = _samples([here, *legs.ahead(line, here)], RANGE_M)
        found = []
        for corners in things:
            gaps_m = _gaps_m(path, corners)
            if gaps_m.min() < self._radius_m or gaps_m[-1] < BEYOND_M:
                found.append((gaps_m[0], corners))
        return [corners for _, corners in sorted(found)[:THINGS_MAX]]

    def sidestep(self, line: Sequence[Point], here: Point, limit_m: float) -> Point | None:
        """Return the move, up to a length, that gives the next part of a path more room, if any."""
        scan = self._scan()
        if scan is None or not len(scan.points):
            return None
        path = _samples(legs.ahead(line, here))
        lengths_m = np.arange(SIDESTEP_M, limit_m + 1e-9, SIDESTEP_M)
        # The shortest moves come first, and so win a tie.
        moves = np.concatenate([np.zeros((1, 2)), *(_DIRECTIONS * each for each in lengths_m)])
        rooms_m = [_distances_m(scan.points, path + move).min() for move in moves]
        best = int(np.minimum(rooms_m, self._radius_m + WALL_GAP_M).argmax())
        if rooms_m[best] < rooms_m[0] + SIDESTEP_M / 2:
            return None
        dx_m, dy_m = moves[best].tolist()
        return dx_m, dy_m

    def is_present(self, corners: Corners, deviation_m: float) -> bool | None:
        """Return whether an obstacle still stands on some floor; None if the scan cannot tell."""
        scan = self._scan()
        if scan is None:
            return None
        gaps_m = _gaps_m(scan.points, corners)
        if len(self._unmapped(scan.points[gaps_m < PADDING_M], deviation_m)):
            return True
        # Something beside the rectangle may be the obstacle, since two localizations disagree.
        beside = scan.points[gaps_m < max(2 * WALL_MIN_M, error_m(deviation_m))]
        x_m, y_m = np.reshape(corners, (2, 2)).mean(axis=0)
        has_neighbour = bool(len(self._unmapped(beside, deviation_m)))
        if scan.sees_past((x_m, y_m)):
            return None if has_neighbour else False
        # The area of an obstacle that was seen from afar is smaller than the obstacle.
        return True if has_neighbour else None

    def _off_walls(self, scan: FloorScan, deviation_m: float) -> _Points:
        """Like `_unmapped` for a whole scan: less exact, but fast enough for each look ahead."""
        points = scan.points
        away_m = np.linalg.norm(points - scan.origin, axis=1)
        walls_m = max(WALL_MIN_M, error_m(deviation_m)) + HEADING_ERROR_RAD * away_m
        # The rings around a point are near enough to each other to find a thin wall.
        rings = math.ceil(walls_m.max(initial=0.0) / WALL_STEP_M)
        left = np.flatnonzero(~self._walls.walls_at(points))
        for ring in range(1, rings + 1):
            radii_m = walls_m[left, None, None] * ring / rings
            around = points[left, None] + radii_m * _DIRECTIONS
            left = left[~self._walls.walls_at(around).any(axis=1)]
        return points[left]

    def _unmapped(self, points: _Points, deviation_m: float) -> _Points:
        """Return the points that no wall of the map explains."""
        wall_m = max(WALL_MIN_M, error_m(deviation_m))
        is_apart = [self._walls.clearance((x, y), wall_m) >= wall_m for x, y in points.tolist()]
        return points.compress(is_apart, axis=0)


def _samples(line: Sequence[Point], length_m: float = AHEAD_M) -> _Points:
    return np.array([legs.point_at(line, way_m) for way_m in np.arange(0, length_m, STEP_M)])


def _gaps_m(points: _Points, corners: Corners) -> _Points:
    """Return the distance of each point from a rectangle, along the axis on which it is larger."""
    low, high = np.sort(np.reshape(corners, (2, 2)), axis=0)
    return np.asarray(np.maximum(low - points, points - high).max(axis=1))


def _distances_m(points: _Points, others: _Points) -> _Points:
    """Return a row for each point, with its distance from each of the others."""
    return np.asarray(np.linalg.norm(points[:, None] - others, axis=2))


def _near(points: _Points, others: _Points, distance_m: float) -> NDArray[np.bool_]:
    """Return which points are within a distance of any of the others."""
    return np.asarray((_distances_m(points, others) < distance_m).any(axis=1))


def _corners(front: _Points, eye: Point) -> Corners:
    """Return the rectangle around the visible points of an obstacle and what they hide."""
    width_m = float(np.linalg.norm(np.ptp(front, axis=0)))
    sight = front.mean(axis=0) - eye
    behind = sight * min(DEPTH_MAX_M, width_m / 2) / max(float(np.linalg.norm(sight)), STEP_M)
    points = np.concatenate((front, front + behind))
    low_x, low_y = points.min(axis=0).tolist()
    high_x, high_y = points.max(axis=0).tolist()
    return low_x, low_y, high_x, high_y
