"""Plans around what a robot's lidar sees, on a costmap of its surroundings, as NavFn does."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache

import numpy as np
from scipy.ndimage import uniform_filter1d
from scipy.sparse import csr_matrix
from scipy.sparse.csgraph import dijkstra
from scipy.spatial import KDTree

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.simulation.fleet.body import WALL_GAP_M, KinematicBody
from swarm_consensus.simulation.fleet.floor import FloorBody, position_of

CELL_M = 0.1
# The costmap reaches this far from the robot along each axis.
REACH_M = 3.2
# NavFn's cost of a cell is 50 + 0.8 x that of the inflation layer, which falls from 252 at this
# rate per metre of the gap, and ends at INFLATED_M.
COST_FACTOR = 0.8 * 252 / 50
COST_SCALING_PER_M = 3.0
INFLATED_M = 0.5
# NavFn descends a gradient, so its path lacks the steps of a grid. A mean of cells has none either.
SMOOTHED_CELLS = 5

_AXIS_M = np.arange(-REACH_M, REACH_M + CELL_M / 2, CELL_M)
_OFFSETS_M = np.stack(np.meshgrid(_AXIS_M, _AXIS_M), axis=-1).reshape(-1, 2)
_CENTRE = len(_OFFSETS_M) // 2


@cache
def _neighbours() -> csr_matrix:
    """Return the distance from each cell to its eight neighbours."""
    tree = KDTree(_OFFSETS_M)
    steps = csr_matrix(tree.sparse_distance_matrix(tree, 1.5 * CELL_M, output_type='coo_matrix'))
    steps.eliminate_zeros()
    return steps


def detour(body: KinematicBody, target: Point, seen: Sequence[FloorBody]) -> list[Point] | None:
    """Return the true places on the cheapest way to a near one, or None if there is no way."""
    places = _OFFSETS_M + body.position
    gaps_m = body.floor.walls_m(places) - body.half_width_m
    for other in seen:
        apart_m = np.hypot(*(places - position_of(other)).T)
        gaps_m = np.minimum(gaps_m, apart_m - body.radius_m - other.radius_m)
    inflation = COST_FACTOR * np.exp(-COST_SCALING_PER_M * gaps_m)
    costs = 1.0 + np.where(gaps_m < INFLATED_M, inflation, 0.0)
    costs[gaps_m < min(WALL_GAP_M, gaps_m[_CENTRE])] = np.inf

    steps = _neighbours()
    graph = csr_matrix((steps.data * costs[steps.indices], steps.indices, steps.indptr))
    totals, previous = dijkstra(graph, indices=_CENTRE, return_predecessors=True)
    off_m = np.where(np.isfinite(totals), np.hypot(*(places - target).T), np.inf)
    cells = [int(off_m.argmin())]
    if off_m[cells[0]] > 2 * CELL_M:
        return None
    while cells[-1] != _CENTRE:
        cells.append(int(previous[cells[-1]]))
    smooth = uniform_filter1d(places[cells[::-1]], SMOOTHED_CELLS, axis=0, mode='nearest')
    return [(x_m, y_m) for x_m, y_m in smooth.tolist()]
