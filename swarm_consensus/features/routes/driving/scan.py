"""Finds in a laser scan what blocks a path, and whether it is gone. Lengths are in m."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.core.geometry.types import Point
from swarm_consensus.core.geometry.uncertainty import error_m
from swarm_consensus.features.routes.driving import legs
from swarm_consensus.features.routes.messages import Corners
from swarm_consensus.features.site.graph.grid import FloorGrid

_Points = NDArray[np.float64]

# A controller stops about 0.5 m before an obstacle. The path is examined this far, in these steps.
AHEAD_M = 1.2
STEP_M = 0.05
# A controller's costmap makes the robot this much wider on each side.
PADDING_M = 0.08
# A scan point counts as a mapped wall if it is within the localization error of one.
# This is the minimum of that tolerance.
WALL_MIN_M = 0.12
# Points that are this near to each other belong to one obstacle.
LINK_M = 0.25
# Only points within this distance are used, since the error of the heading grows with it.
RANGE_M = 4.0
# A scan shows only the front of an obstacle. It is taken to be half as deep as wide, up to this.
DEPTH_MAX_M = 0.5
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
        low, high = np.sort(np.reshape(corners, (2, 2)), axis=0)
        # The distance of each point from the rectangle, along the axis on which it is larger.
        gaps_m = np.maximum(low - scan.points, scan.points - high).max(axis=1)
        if len(self._unmapped(scan.points[gaps_m < PADDING_M], deviation_m)):
            return True
        # Something beside the rectangle may be the obstacle, since two localizations disagree.
        beside = scan.points[gaps_m < max(2 * WALL_MIN_M, error_m(deviation_m))]
        x_m, y_m = (low + high) / 2
        is_free = scan.sees_past((x_m, y_m)) and not len(self._unmapped(beside, deviation_m))
        return False if is_free else None

    def _unmapped(self, points: _Points, deviation_m: float) -> _Points:
        """Return the points that no wall of the map explains."""
        wall_m = max(WALL_MIN_M, error_m(deviation_m))
        is_apart = [self._walls.clearance((x, y), wall_m) >= wall_m for x, y in points.tolist()]
        return points.compress(is_apart, axis=0)


def _samples(line: Sequence[Point]) -> _Points:
    return np.array([legs.point_at(line, way_m) for way_m in np.arange(0, AHEAD_M, STEP_M)])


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
