"""The grid of a search as arrays: its floor, and the gaps in what was seen."""

from __future__ import annotations

from functools import lru_cache
import math
import re
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.features.fleet.search.listing import SearchGap
from swarm_consensus.features.fleet.search.messages import SearchOrder
from swarm_consensus.features.fleet.search.protocol import rows
from swarm_consensus.features.fleet.search.protocol.operations import DURATION_MS_MAX, StartSearch

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.site.graph.grid import FloorGrid

# A listing names this many of the largest gaps.
GAPS_MAX = 10
# A search uses the first size with which its area fits into `rows.CELLS_MAX` cells.
CELL_SIZES_M = (rows.CELL_M, 0.3, 0.4, rows.CELL_MAX_M)
# A rounding error of up to this many cells does not add a row or a column.
_ROUNDING_CELLS = 1e-6


def unpacked(grid: rows.SearchGrid, mask: bytes) -> NDArray[np.bool_]:
    """Return a mask with one flag for each cell."""
    bits = np.unpackbits(np.frombuffer(mask, np.uint8), bitorder='little')
    return bits[: grid.rows * grid.columns].astype(np.bool_)


def centres(grid: rows.SearchGrid) -> Floats:
    """Return the centres of the cells, [cells, 2]."""
    row, column = np.divmod(np.arange(grid.rows * grid.columns), grid.columns)
    return np.asarray((np.column_stack((column, row)) + 0.5) * grid.cell + (grid.x, grid.y))


def search_of(floor: FloorGrid, order: SearchOrder) -> StartSearch:
    """Return the operation that starts a search; raise ValueError if the order is invalid."""
    _check_order(order)
    site_low, site_high = _floor_corners(floor)
    no_floor = 'the area has no floor; the site is from {:.1f}, {:.1f} to {:.1f}, {:.1f}'.format(
        *site_low, *site_high
    )
    low = site_low
    high = site_high
    if order.area:
        corners = np.reshape(order.area, (2, 2))
        low = np.maximum(site_low, corners.min(axis=0))
        high = np.minimum(site_high, corners.max(axis=0))
    if (high - low < rows.CELL_M).any():
        raise ValueError(no_floor)
    grid = _grid_between(low, high)
    is_floor = ~floor.walls_at(centres(grid))
    if not is_floor.any():
        raise ValueError(no_floor)
    return StartSearch(
        name=order.name,
        label=order.label,
        site=floor.digest,
        grid=grid,
        floor=np.packbits(is_floor, bitorder='little').tobytes(),
        limit_ms=round(order.limit_s * MS_PER_S),
    )


def _check_order(order: SearchOrder) -> None:
    valid = re.fullmatch(rf'[\w.@:/-]{{0,{rows.NAME_CHARACTERS_MAX}}}', order.name)
    if not valid or order.name.startswith('question_'):
        raise ValueError(
            f'the name of a search has up to {rows.NAME_CHARACTERS_MAX} letters, digits or '
            "characters of '_.@:/-', and does not begin with 'question_'"
        )
    if not 1.0 <= order.limit_s <= DURATION_MS_MAX / MS_PER_S:
        raise ValueError(f'the time limit is {order.limit_s:g} s, give 1 s to 24 h')
    if len(order.area) not in (0, 4) or not all(map(math.isfinite, order.area)):
        raise ValueError('an area is x, y, x, y of two opposite corners')


def _floor_corners(floor: FloorGrid) -> tuple[Floats, Floats]:
    """Return the lower left and upper right corner of the floor, without the map's border."""
    floor_rows = np.flatnonzero(~floor.walls.all(axis=1))
    floor_columns = np.flatnonzero(~floor.walls.all(axis=0))
    # An index names the centre of a cell, so the outer edges are half a cell farther out.
    edge_rows = floor_rows[0] - 0.5, floor_rows[-1] + 0.5
    edge_columns = floor_columns[0] - 0.5, floor_columns[-1] + 0.5
    # The map may be rotated, so each of the four corners can be an extreme.
    corners = np.array([floor.point(row, column) for row in edge_rows for column in edge_columns])
    return corners.min(axis=0), corners.max(axis=0)


def _grid_between(low: Floats, high: Floats) -> rows.SearchGrid:
    """Return the finest grid between two corners; raise ValueError if the area is too large."""
    x_m, y_m = low.tolist()
    for cell_m in CELL_SIZES_M:
        columns, row_count = np.ceil((high - low) / cell_m - _ROUNDING_CELLS).astype(int).tolist()
        if columns * row_count <= rows.CELLS_MAX:
            return rows.SearchGrid(x=x_m, y=y_m, cell=cell_m, columns=columns, rows=row_count)
    area_max_m2 = rows.CELLS_MAX * rows.CELL_MAX_M**2
    raise ValueError(f'give an area of at most {area_max_m2:.0f} square metres')


@lru_cache(32)
def gaps(grid: rows.SearchGrid, floor: bytes, seen: bytes) -> tuple[SearchGap, ...]:
    """Return the largest connected parts of the floor that were not seen."""
    from scipy.ndimage import label

    unseen = unpacked(grid, floor) & ~unpacked(grid, seen)
    # Each connected part gets a number from 1, and all other cells get 0.
    numbered, _ = label(unseen.reshape(grid.rows, grid.columns))
    part_of_cell = numbered.ravel()
    sizes = np.bincount(part_of_cell)[1:]
    largest_parts = np.argsort(-sizes, kind='stable')[:GAPS_MAX] + 1
    all_centres = centres(grid)
    found = []
    for part in largest_parts:
        points = all_centres[part_of_cell == part]
        # The centroid of a bent gap may be outside it, so the nearest cell represents the gap.
        from_centroid_m = np.hypot(*(points - points.mean(axis=0)).T)
        x_m, y_m = points[from_centroid_m.argmin()].tolist()
        found.append(SearchGap(x_m, y_m, len(points) * grid.cell**2))
    return tuple(found)
