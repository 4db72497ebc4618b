"""The site's graph in the table's millimetres, and which of its parts exclude each other."""

from __future__ import annotations

from functools import lru_cache
import math

import numpy as np
from numpy.typing import NDArray
from scipy.sparse import csr_matrix
from scipy.sparse.csgraph import dijkstra
from scipy.spatial import KDTree

from swarm_consensus.features.routes.protocol.geometry import close_pairs
from swarm_consensus.features.routes.protocol.operations import Spot
from swarm_consensus.features.routes.protocol.parking import Segment
from swarm_consensus.features.site.graph.roadmap import Roadmap

# The number of a waypoint or an edge, or a segment that is not in the graph.
Part = int | Segment
# The next node, the floor on the way there, its length in mm, and its direction.
Link = tuple[int, Part, float, float, float]


def link(node: int, part: Part, a: Spot, b: Spot) -> Link:
    """Return the link to a node at `b`."""
    length = math.dist(a, b) or 1.0
    return node, part, length, (b[0] - a[0]) / length, (b[1] - a[1]) / length


class PlannerGraph:
    """Numbers the waypoints and then the edges. Both directions of an edge have one number."""

    def __init__(self, roadmap: Roadmap) -> None:
        graph = roadmap.graph
        self.clearance = round(graph.spacing * 1000) - 3
        points = np.rint(graph.points * 1000).astype(np.int64)
        self.points: list[Spot] = [(x, y) for x, y in points.tolist()]
        pairs, edges = np.unique(np.sort(graph.edges), axis=0, return_inverse=True)
        self.segments = np.concatenate([np.tile(points, 2), points[pairs].reshape(-1, 4)])
        self.numbers = {at * 2: number for number, at in enumerate(self.points)}
        self.links: list[list[Link]] = [[] for _ in self.points]
        parts = edges.ravel() + len(points)
        for (a, b), part in zip(graph.edges.tolist(), parts.tolist(), strict=True):
            start, end = self.points[a], self.points[b]
            self.numbers[start + end] = self.numbers[end + start] = part
            self.links[a].append(link(b, part, start, end))
        self._reverse = csr_matrix((parts, graph.edges.T[::-1]), (len(points),) * 2)
        self.lengths = np.hypot(*(self.segments[:, 2:] - self.segments[:, :2]).T) + 0.001
        self._tree = KDTree((self.segments[:, :2] + self.segments[:, 2:]) / 2)
        self._reach = self.lengths.max() / 2 + 1
        self._near: dict[int, list[int]] = {}
        self.touching = lru_cache(4096)(self._touching)

    def near(self, part: int) -> list[int]:
        """Return the parts that a part excludes."""
        if part not in self._near:
            # One call for a neighbourhood is much cheaper than one for each part.
            centre, radius = self._tree.data[part], 3 * self.clearance
            batch = [i for i in self._tree.query_ball_point(centre, radius) if i not in self._near]
            others = self._around(centre, radius + self._reach + self.clearance)
            a, b = close_pairs(self.segments[batch], self.segments[others], self.clearance)
            self._near.update({each: others[b[a == i]].tolist() for i, each in enumerate(batch)})
        return self._near[part]

    def distances(
        self, targets: NDArray[np.int64] | list[int], weights: NDArray[np.float64]
    ) -> tuple[list[float], NDArray[np.int32]]:
        """Return each waypoint's distance to the nearest target, and the next waypoint."""
        old = self._reverse
        matrix = csr_matrix((weights[old.data], old.indices, old.indptr), old.shape)
        found = dijkstra(matrix, indices=targets, min_only=True, return_predecessors=True)
        return found[0].tolist(), found[1]

    def _around(self, centre: NDArray[np.float64], radius: float) -> NDArray[np.int64]:
        return np.array(self._tree.query_ball_point(centre, radius + self._reach), np.int64)

    def _touching(self, segment: Segment, clearance: int) -> list[int]:
        """Return the parts that any segment excludes."""
        a, b = segment[:2], segment[2:]
        others = self._around(np.add(a, b) / 2, math.dist(a, b) / 2 + clearance)
        found = close_pairs(np.array([segment]), self.segments[others], clearance)[1]
        return list(others[found].tolist())
