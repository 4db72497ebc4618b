"""The graph of waypoints as a value."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.features.site.graph.grid import digest_of

MICROMETRES = 1_000_000
# The kinds of waypoint: in the open, beside a wall, beside a wall of a corridor that has two or
# three lanes, and in or before a passage that has one.
OPEN, BY_WALL, CORRIDOR, PASSAGE = range(4)


@dataclass(frozen=True, eq=False)
class WaypointGraph:
    """
    Waypoints, and the straight edges between them.

    :param offsets: x and y of each waypoint in micrometres, in the frame of `origin`.
    :param edges: start and end of each edge, sorted. A two-way edge is listed twice.
    :param spacing: waypoints that are less than this many metres apart exclude each other.
    :param given: the graph is a route graph, so robots take no shortcuts beside it.
    """

    offsets: NDArray[np.int64]
    edges: NDArray[np.int64]
    kinds: NDArray[np.int64]
    origin: tuple[float, float, float]
    spacing: float
    given: bool = False

    @cached_property
    def points(self) -> NDArray[np.float64]:
        """The waypoints in m, in the frame of the map."""
        x, y = self.offsets.T / MICROMETRES
        cos, sin = math.cos(self.origin[2]), math.sin(self.origin[2])
        return np.stack([self.origin[0] + cos * x - sin * y, self.origin[1] + sin * x + cos * y], 1)

    @cached_property
    def lengths(self) -> NDArray[np.float64]:
        """The length of each edge in m."""
        steps = self.offsets[self.edges[:, 1]] - self.offsets[self.edges[:, 0]]
        return np.asarray(np.sqrt((steps * steps).sum(axis=1)) / MICROMETRES)

    def to_bytes(self) -> bytes:
        """Return the arrays, with the same bytes on every processor."""
        sizes = [len(self.offsets), round(self.spacing * MICROMETRES)]
        parts = sizes, self.offsets.ravel(), self.kinds, self.edges.ravel()
        return np.concatenate(parts).astype('<i8').tobytes()

    @cached_property
    def digest(self) -> str:
        """A hash of the waypoints and the edges."""
        return digest_of(self.to_bytes())
