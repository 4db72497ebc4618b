"""The grid of a search as arrays: its floor, and the gaps in what was seen."""

from __future__ import annotations

from functools import lru_cache
import math
import re
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.geometry.rigid import Floats
from swarm_consensus.features.search.listing import SearchGap
from swarm_consensus.features.search.messages import SearchOrder
from swarm_consensus.features.search.protocol import rows
from swarm_consensus.features.search.protocol.operations import DURATION_MS_MAX, StartSearch

if TYPE_CHECKING:
    from swarm_consensus.features.site.graph.grid import FloorGrid

GAPS_MAX = 10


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
    valid = re.fullmatch(rf'[\w.@:/-]{{0,{rows.NAME_CHARACTERS_MAX}}}', order.name)
    if not valid or order.name.startswith('question_'):
        raise ValueError(
            f'the name of a search has up to {rows.NAME_CHARACTERS_MAX} letters, digits or '
            "characters of '_.@:/-', and does not begin with 'question_'"
        )
    if not 1.0 <= order.limit_s <= DURATION_MS_MAX / 1000:
        raise ValueError(f'the time limit is {order.limit_s:g} s, give 1 s to 24 h')
    if len(order.area) not in (0, 4) or not all(map(math.isfinite, order.area)):
        raise ValueError('an area is x, y, x, y of two opposite corners')
    # Maps often have a wide border of unknown cells.
    ys, xs = (np.flatnonzero(~floor.walls.all(axis))[[0, -1]] + (-0.5, 0.5) for axis in (1, 0))
    corners = np.array([floor.point(y, x) for y in ys for x in xs])
    low, high = corners.min(axis=0), corners.max(axis=0)
    empty = 'the area has no floor; the site is from {:.1f}, {:.1f} to {:.1f}, {:.1f}'
    empty = empty.format(*low, *high)
    if order.area:
        given = np.reshape(order.area, (2, 2))
        low, high = np.maximum(low, given.min(axis=0)), np.minimum(high, given.max(axis=0))
    if (high - low < rows.CELL_M).any():
        raise ValueError(empty)
    for cell in (rows.CELL_M, 0.3, 0.4, rows.CELL_MAX_M):
        columns, count = np.ceil((high - low) / cell - 1e-6).astype(int).tolist()
        if columns * count <= rows.CELLS_MAX:
            break
    else:
        raise ValueError(f'give an area of at most {rows.CELLS_MAX * cell**2:.0f} square metres')
    grid = rows.SearchGrid(float(low[0]), float(low[1]), cell, columns, count)
    free = ~floor.walls_at(centres(grid))
    if not free.any():
        raise ValueError(empty)
    mask, limit_ms = np.packbits(free, bitorder='little').tobytes(), round(order.limit_s * 1000)
    return StartSearch(order.name, order.label, floor.digest, grid, mask, limit_ms)


@lru_cache(32)
def gaps(grid: rows.SearchGrid, floor: bytes, seen: bytes) -> tuple[SearchGap, ...]:
    """Return the largest connected parts of the floor that were not seen."""
    from scipy.ndimage import label

    unseen = unpacked(grid, floor) & ~unpacked(grid, seen)
    parts = label(unseen.reshape(grid.rows, grid.columns))[0].ravel()
    points, found = centres(grid), []
    for part in np.argsort(-np.bincount(parts)[1:], kind='stable')[:GAPS_MAX] + 1:
        own = points[parts == part]
        x, y = own[np.hypot(*(own - own.mean(axis=0)).T).argmin()].tolist()
        found.append(SearchGap(x, y, len(own) * grid.cell**2))
    return tuple(found)
