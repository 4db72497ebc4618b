"""Searches the graph of a site from a point beside it."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray
from scipy.sparse import csr_matrix
from scipy.sparse.csgraph import dijkstra

from swarm_consensus.features.fleet.site.graph.lanes import RouteLanes
from swarm_consensus.features.fleet.site.graph.waypoints import WaypointGraph

# The speed with which a limit in m/s is weighed against a detour.
_USUAL_MPS = 0.5


class PathTree(NamedTuple):
    """The best paths from a point. That point is one more node, after the waypoints."""

    lengths_m: NDArray[np.float64]
    # The node before each one; negative for the point itself, and where there is no path.
    parents: NDArray[np.int32]


class EdgeMatrix:
    """
    The edges of a graph. With lanes, the best path is the cheapest one, not the shortest.

    :param reverse: turn all edges round, to search from a goal.
    :ivar lengths_m: has a row for the start of each edge.
    """

    def __init__(self, graph: WaypointGraph, lanes: RouteLanes | None, *, reverse: bool) -> None:
        count = len(graph.points)
        starts, ends = graph.edges.T
        cells = (ends, starts) if reverse else (starts, ends)
        self.lengths_m = csr_matrix((graph.lengths, cells), shape=(count, count))
        self._costs = None
        if lanes is not None:
            factors = [lanes.rule(*step).factor(_USUAL_MPS) for step in graph.steps()]
            self._costs = csr_matrix((graph.lengths * factors, cells), shape=(count, count))

    def search(self, waypoints: Sequence[int], distances_m: Sequence[float]) -> PathTree:
        """Return the paths from a point that has a link to each of some distinct waypoints."""
        source = self.lengths_m.shape[0]
        lengths_m = _with_row(self.lengths_m, waypoints, distances_m)
        if self._costs is None:
            return PathTree(*dijkstra(lengths_m, indices=source, return_predecessors=True))
        costs = _with_row(self._costs, waypoints, distances_m)
        total_costs, parents = dijkstra(costs, indices=source, return_predecessors=True)
        found_m = np.where(np.isfinite(total_costs), _sums_to_root(lengths_m, parents), np.inf)
        return PathTree(found_m, parents)


def _with_row(matrix: csr_matrix, columns: Sequence[int], values: Sequence[float]) -> csr_matrix:
    size = matrix.shape[0] + 1
    row_starts = np.concatenate((matrix.indptr, [matrix.nnz + len(columns)]))
    content = np.append(matrix.data, values), np.append(matrix.indices, columns), row_starts
    return csr_matrix(content, shape=(size, size))


def _sums_to_root(lengths_m: csr_matrix, parents: NDArray[np.int32]) -> NDArray[np.float64]:
    """Return the length of each node's path in a tree. Each round doubles the summed edges."""
    nodes = np.arange(len(parents))
    ancestors = np.where(parents < 0, nodes, parents)
    sums_m = np.asarray(lengths_m[ancestors, nodes]).ravel()
    for _ in range(len(parents).bit_length()):
        sums_m = sums_m + sums_m[ancestors]
        ancestors = ancestors[ancestors]
    return sums_m
