"""
A zone: a polygon of the map that a subject asks about, divided into cells.

A robot's evidence on a zone has one log-odds for each cell, that the object is in the zone and at
about that place. It is positive near a sighting, negative where the robot sees an empty floor, and
exactly 0 for a cell that it has not seen lately. fusion/zone_fusion.py combines the robots.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.polygons import depth_inside, polygon_problem
from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.values import value

# The labels of a subject with `detect`. `fusion: any` takes the second for the sighting.
PRESENCE_LABELS = ('absent', 'present')
# The frame of all zones (REP 105).
ZONE_FRAME = 'map'
CORNERS_MAX = 64
COORDINATE_MAX_M = 1e7
# Visibility is tested at points this far apart, so that no person fits between them.
SPACING_M = 0.3
# The points of the rectangle round a zone: 30 m by 30 m.
POINTS_MAX = 10_000
# A larger zone has larger cells, so that its evidence stays small.
CELLS_MAX = 64
# A cell travels as one signed byte, in units of this log-odds.
LOG_ODDS_STEP = 0.1


@value
class ZoneGrid:
    """
    The cells of a zone. All robots compute the same.

    :param polygon: its corners in m, [corners, 2].
    :param points: the points inside it at which visibility is tested, [points, 2].
    :param cell_of_point: the cell of each point; ascending.
    :param rectangles: left, bottom, right and top of each cell, [cells, 4].
    """

    polygon: Floats
    points: Floats
    cell_of_point: NDArray[np.intp]
    rectangles: Floats

    @property
    def cells(self) -> int:
        """Return the number of cells."""
        return len(self.rectangles)

    def describe(self, is_chosen: NDArray[np.bool_]) -> str:
        """Return the share of some cells, and the rectangle round them."""
        if is_chosen.all():
            return 'any of the zone'
        share = math.ceil(100 * is_chosen[self.cell_of_point].mean())
        left, bottom = self.rectangles[is_chosen, :2].min(axis=0)
        right, top = self.rectangles[is_chosen, 2:].max(axis=0)
        return (
            f'{share} % of the zone, within x {left:.1f} to {right:.1f} and '
            f'y {bottom:.1f} to {top:.1f}'
        )


def corners_problem(numbers: Sequence[float]) -> str:
    """Return why x and y in turn are no simple polygon, or ''. The text follows the key's name."""
    if len(numbers) % 2:
        return 'must be a list of corners, each as [x, y]'
    if len(numbers) > 2 * CORNERS_MAX:
        return f'has {len(numbers) // 2} corners, but may have {CORNERS_MAX}'
    if not all(abs(number) <= COORDINATE_MAX_M for number in numbers):
        return f'has a coordinate beyond {COORDINATE_MAX_M:g}'
    return polygon_problem(np.reshape(numbers, (-1, 2)).astype(np.float64))


@lru_cache(maxsize=1024)
def zone_grid(zone: tuple[float, ...]) -> ZoneGrid:
    """
    Return the cells of a zone, given x and y of each corner in turn.

    :raises ValueError: it is invalid; the message follows the key's name.
    """
    if problem := corners_problem(zone):
        raise ValueError(problem)
    polygon = np.reshape(zone, (-1, 2)).astype(np.float64)
    low = polygon.min(axis=0)
    sides_m = polygon.max(axis=0) - low
    # The addend keeps a side of 1.2 m at 4 points, whatever the rounding.
    counts = np.maximum(np.ceil(sides_m / SPACING_M - 1e-6), 1.0)
    if counts.prod() > POINTS_MAX:
        limit_m2 = POINTS_MAX * SPACING_M**2
        raise ValueError(
            f'spans {sides_m[0]:g} m by {sides_m[1]:g} m, but may span {limit_m2:.0f} square '
            'metres. Its corners are in metres; for a polygon in an image, use `image_zone`'
        )
    steps_m = sides_m / counts
    indices = np.indices(tuple(counts.astype(np.intp))).reshape(2, -1).T
    points = low + (indices + 0.5) * steps_m
    # A slanted edge would leave a narrow tip without a point, so those just outside count too.
    is_inside = depth_inside(polygon, points) > -0.49 * steps_m.min()
    indices = indices[is_inside]
    if not len(indices):
        raise ValueError('is too narrow')
    block = 1
    while len(blocks := np.unique(indices // block, axis=0)) > CELLS_MAX:
        block += 1
    cell_of_point = np.unique(indices // block, axis=0, return_inverse=True)[1].reshape(-1)
    order = np.argsort(cell_of_point, kind='stable')
    corners = np.hstack([blocks * block, np.minimum((blocks + 1) * block, counts)])
    rectangles = np.tile(low, 2) + corners * np.tile(steps_m, 2)
    return ZoneGrid(polygon, points[is_inside][order], cell_of_point[order], rectangles)


def encode_cells(log_odds: Floats) -> bytes:
    """Return the cells as they travel. Rounding towards 0 never adds certainty."""
    steps = np.trunc(np.round(log_odds / LOG_ODDS_STEP, 6))
    return bytes(np.clip(steps, -127, 127).astype(np.int8).tobytes())


def decode_cells(cells: bytes) -> Floats:
    """Return the log-odds of each cell."""
    return np.asarray(np.frombuffer(cells, np.int8) * LOG_ODDS_STEP, np.float64)


def seen_log_likelihood(cells: bytes) -> tuple[float, float]:
    """Return a robot's log-likelihoods of absent and present, for the cells that it sees."""
    log_odds = decode_cells(cells)
    best = float(log_odds[log_odds != 0].max()) if log_odds.any() else 0.0
    return min(0.0, -best), min(0.0, best)
