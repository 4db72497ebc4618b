"""Finds out where a robot of a depot could drive, on a grid and without the product's graph."""

from __future__ import annotations

from functools import lru_cache
from itertools import pairwise
import math

import numpy as np
from scipy import ndimage

from swarm_consensus.core.base.geometry.types import point_to_metres
from swarm_testing.depot import DOOR

CELL_M = 0.1
SIZE_M = (14.0, 8.0)
RADIUS_M = 0.2
CLEARANCE_M = 0.9
MANUAL_CLEARANCE_M = 1.9
# Waypoints are not everywhere, so a path counts only with this much more room beside a blockage.
SLACK_M = 0.6
REGIONS_KEPT = 16
# Robots pass the door on this straight line, and need a gap to whatever stands beside it.
DOOR_LANE_X_M = (6.05, 7.85)
DOOR_LANE_Y_M = 4.0
PASSING_GAP_M = 0.1


class FreeFloor:
    """The floor without walls, closed areas, and the room around whatever stands on it."""

    def __init__(self, depot):
        self._depot = depot
        self._xs_m, self._ys_m = np.mgrid[: SIZE_M[0] : CELL_M, : SIZE_M[1] : CELL_M]
        cells = np.stack((self._xs_m.ravel(), self._ys_m.ravel()), axis=1)
        self._floor = depot.fleet.floor.walls_m(cells).reshape(self._xs_m.shape) > RADIUS_M
        self._regions = lru_cache(REGIONS_KEPT)(self._label)

    def connects(self, start, places, *, in_contact, areas, robots, bystanders):
        """Return whether all places can be reached. A lost robot blocks the floor that it holds."""
        boxes = [(point_to_metres(x.a), point_to_metres(x.b), CLEARANCE_M / 2) for x in areas]
        for robot in robots:
            here = self._depot.body(robot).position
            is_manual = robot in self._depot.routes.manual
            boxes.append((here, here, MANUAL_CLEARANCE_M if is_manual else CLEARANCE_M))
        boxes += [(body.at[:2], body.at[:2], body.radius_m + RADIUS_M) for body in bystanders]
        if any(map(_is_in_door_lane, bystanders)):
            boxes.append((DOOR[:2], DOOR[2:], 0.0))
        for name, route in self._depot.routes.routes.items():
            if name not in in_contact:
                held = [point_to_metres(x) for x in route.points[route.reached : route.held + 1]]
                boxes += [(a, b, CLEARANCE_M) for a, b in pairwise((held[0], *held))]
        regions, near_regions = self._regions(tuple(boxes))
        own = near_regions[_cell(start)]
        return bool(own) and all(regions[_cell(place)] == own for place in places)

    def _label(self, boxes):
        """Return the connected floor that has room to spare, and the same grown by that room."""
        room_m = np.full(self._floor.shape, math.inf)
        for a, b, keep_m in boxes:
            (left_m, low_m), (right_m, high_m) = np.sort([a, b], axis=0)
            across_m = np.maximum(left_m - self._xs_m, self._xs_m - right_m)
            along_m = np.maximum(low_m - self._ys_m, self._ys_m - high_m)
            room_m = np.minimum(room_m, np.hypot(across_m.clip(0), along_m.clip(0)) - keep_m)
        regions, _ = ndimage.label(self._floor & (room_m > SLACK_M))
        near = regions
        for _ in range(round(SLACK_M / CELL_M)):
            is_new = (near == 0) & self._floor & (room_m > 0.0)
            near = np.where(is_new, ndimage.maximum_filter(near, 3), near)
        return regions, near


def _is_in_door_lane(body):
    x_m, y_m, _ = body.at
    nearest = np.clip(x_m, *DOOR_LANE_X_M), DOOR_LANE_Y_M
    return math.dist((x_m, y_m), nearest) < body.radius_m + RADIUS_M + PASSING_GAP_M


def _cell(point):
    return round(point[0] / CELL_M), round(point[1] / CELL_M)
