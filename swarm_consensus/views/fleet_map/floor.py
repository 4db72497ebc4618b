"""The floor plan, as an image that the browser can draw without further work."""

from __future__ import annotations

from collections.abc import Sequence
import hashlib
import io
import math
from pathlib import Path

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from swarm_consensus.core.base.geometry.occupancy import FREE, OCCUPIED, Rectangle, grid_of_walls
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.site.graph.map_file import read_map_cells

# Larger grids are reduced, so that drawing stays fast.
SIDE_MAX = 2048
# Opacity of unknown cells; map.css uses the same one around the plan.
UNKNOWN_ALPHA = 26

# The opacity of each cell value, indexed by its byte.
_ALPHAS = np.full(256, UNKNOWN_ALPHA, np.uint8)
_ALPHAS[FREE : OCCUPIED + 1] = np.linspace(0, 255, OCCUPIED + 1)


@value
class FloorPlan:
    """
    A floor plan and its place in the frame of the map.

    :param png: a black image whose opacity is the occupancy.
    :param origin: x and y in m of its lower left corner, and its rotation around it in rad.
    """

    png: bytes
    origin: tuple[float, float, float]
    width_m: float
    height_m: float

    def item(self) -> dict[str, object]:
        """Return the item of the collection `floor`; its `id` changes with the content."""
        x, y, yaw = self.origin
        place = {'x': x, 'y': y, 'yaw': yaw, 'width': self.width_m, 'height': self.height_m}
        digest = hashlib.blake2b(self.png + repr(place).encode(), digest_size=8)
        return {'id': digest.hexdigest(), **place}


def floor_of_grid(
    cells: NDArray[np.int8], cell_m: float, origin: tuple[float, float, float]
) -> FloorPlan:
    """
    Return the plan of an occupancy grid, without its unknown border.

    :param cells: shape (rows, columns), with the bottom row first.
    :raises ValueError: the grid is empty or has no valid place.
    """
    if not 0.0 < cell_m < math.inf:
        raise ValueError(f'the resolution is {cell_m:g}, but must be positive')
    if not all(map(math.isfinite, origin)):
        raise ValueError('the origin is not finite')
    known = (cells >= FREE) & (cells <= OCCUPIED)
    rows, columns = np.flatnonzero(known.any(axis=1)), np.flatnonzero(known.any(axis=0))
    if not len(rows):
        raise ValueError('the map has no free or occupied cell')
    alphas = _ALPHAS[cells.view(np.uint8)[rows[0] : rows[-1] + 1, columns[0] : columns[-1] + 1]]
    step = math.ceil(max(alphas.shape) / SIDE_MAX)
    for axis in (0, 1) if step > 1 else ():
        # The maximum keeps thin walls.
        alphas = np.maximum.reduceat(alphas, np.arange(0, alphas.shape[axis], step), axis)
    image = Image.fromarray(alphas[::-1])
    image.putpalette(bytes(3 * 256))
    png = io.BytesIO()
    image.save(png, 'PNG', transparency=bytes(range(256)), compress_level=3)
    x, y, yaw = origin
    along, across = int(columns[0]) * cell_m, int(rows[0]) * cell_m
    cos, sin = math.cos(yaw), math.sin(yaw)
    corner = x + cos * along - sin * across, y + sin * along + cos * across, yaw
    width_m, height_m = (side * step * cell_m for side in image.size)
    return FloorPlan(png.getvalue(), corner, width_m, height_m)


def read_map_file(path: Path) -> FloorPlan:
    """
    Return the plan of a Nav2 map file.

    :raises ValueError: the file or its image is missing or invalid.
    """
    plan = read_map_cells(path)
    return floor_of_grid(plan.cells, plan.resolution_m, plan.origin)


def floor_of_walls(walls: Sequence[Rectangle]) -> FloorPlan:
    """Return the plan of the area that one or more walls span."""
    lefts, bottoms, rights, tops = zip(*walls, strict=True)
    area = min(lefts), min(bottoms), max(rights), max(tops)
    return floor_of_grid(*grid_of_walls(walls, area), (area[0], area[1], 0.0))
