"""Occupancy grids with the values and the layout of `nav_msgs/OccupancyGrid`."""

from __future__ import annotations

from collections.abc import Iterable
import math

import numpy as np
from numpy.typing import NDArray

UNKNOWN = -1
FREE = 0
OCCUPIED = 100
CELL_MIN_M = 0.025
SIDE_MAX = 1000

# Left, bottom, right and top, in m.
Rectangle = tuple[float, float, float, float]


def grid_of_walls(
    walls: Iterable[Rectangle], area: Rectangle, cell_m: float = 0.0
) -> tuple[NDArray[np.int8], float]:
    """Return the cells of an area, with the bottom row first, and their size in m."""
    left, bottom, right, top = area
    cell_m = cell_m or max(CELL_MIN_M, max(right - left, top - bottom) / SIDE_MAX)

    def span(low_m: float, high_m: float) -> slice:
        # A wall occupies every cell that it enters; rounding errors must not add one.
        first = math.floor(low_m / cell_m + 1e-6)
        end = math.ceil(high_m / cell_m - 1e-6)
        return slice(max(0, first), max(0, end))

    cells = np.full((span(0, top - bottom).stop, span(0, right - left).stop), FREE, np.int8)
    for x_min, y_min, x_max, y_max in walls:
        cells[span(y_min - bottom, y_max - bottom), span(x_min - left, x_max - left)] = OCCUPIED
    return cells, cell_m
