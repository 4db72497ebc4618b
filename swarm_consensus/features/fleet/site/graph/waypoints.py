"""The graph of waypoints as a value."""

from __future__ import annotations

import cmath
from dataclasses import dataclass
from functools import cached_property
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.types import Point, Pose, bearing
from swarm_consensus.core.base.units import to_mm
from swarm_consensus.features.fleet.site.graph.grid import digest_of

# Waypoints are stored in whole micrometres (um), so that all processors have the same numbers.
UM_PER_M = 1_000_000

# The kinds of waypoint. They are plain integers, because arrays and the cached file hold them.
# Away from the walls.
OPEN = 0
# Beside a wall.
BY_WALL = 1
# Beside a wall of a corridor that has two or three lanes.
CORRIDOR = 2
# In or before a passage that has one lane.
PASSAGE = 3
# A robot with a footprint cannot turn round here, and arrives with one heading; see turns.py.
TIGHT = 4
# Between the others, and only in the graph of the planner; see infill.py. No route ends here.
INFILL = -1

# The origin of a graph whose offsets are in the frame of the map.
MAP_ORIGIN: Pose = (0.0, 0.0, 0.0)

# The stored form is a sequence of these: the header, the offsets, the kinds and the edges.
_STORED_INTEGER = '<i8'
# The header has the number of waypoints, and the spacing in um.
_HEADER_LENGTH = 2
# Rounding to mm can bring two waypoints nearer than the spacing. They must not exclude each other.
_ROUNDING_MM = 3


def to_um(length_m: float) -> int:
    """Return a length in whole micrometres."""
    return round(length_m * UM_PER_M)


@dataclass(frozen=True, eq=False)
class WaypointGraph:
    """
    Waypoints, and the straight edges between them.

    :param offsets: x and y of each waypoint in um, in the frame of `origin`.
    :param edges: start and end of each edge, sorted. A two-way edge is listed twice.
    :param kinds: OPEN, BY_WALL, CORRIDOR, PASSAGE, TIGHT or INFILL for each waypoint.
    :param spacing: waypoints that are less than this many metres apart exclude each other.
    :param is_route_graph: the user supplied the graph, so robots take no shortcuts beside it.
    """

    offsets: NDArray[np.int64]
    edges: NDArray[np.int64]
    kinds: NDArray[np.int64]
    origin: Pose
    spacing: float
    is_route_graph: bool = False

    @cached_property
    def points(self) -> NDArray[np.float64]:
        """The waypoints in m, in the frame of the map."""
        x, y = self.offsets.T / UM_PER_M
        origin_x, origin_y, yaw = self.origin
        cos = math.cos(yaw)
        sin = math.sin(yaw)
        return np.stack([origin_x + cos * x - sin * y, origin_y + sin * x + cos * y], axis=1)

    @cached_property
    def lengths(self) -> NDArray[np.float64]:
        """The length of each edge in m."""
        starts, ends = self.edges.T
        steps_um = self.offsets[ends] - self.offsets[starts]
        return np.asarray(np.sqrt((steps_um * steps_um).sum(axis=1)) / UM_PER_M)

    @cached_property
    def headings(self) -> dict[int, float]:
        """The heading of a robot on each tight waypoint."""
        arriving = self.edges[self.kinds[self.edges[:, 1]] == TIGHT].tolist()
        points = self.points.tolist()
        return {end: bearing(points[start], points[end]) for start, end in arriving}

    @property
    def clearance_mm(self) -> int:
        """The distance between two robots for which the waypoints are placed."""
        return to_mm(self.spacing) - _ROUNDING_MM

    def steps(self) -> list[tuple[Point, Point]]:
        """Return the start and the end of each edge, in the frame of the map."""
        return [((ax, ay), (bx, by)) for (ax, ay), (bx, by) in self.points[self.edges].tolist()]

    def offset_of(self, point: Point) -> tuple[int, int]:
        """Return a point of the map in the form of `offsets`."""
        origin_x, origin_y, yaw = self.origin
        offset = (complex(*point) - complex(origin_x, origin_y)) * cmath.rect(1.0, -yaw)
        return to_um(offset.real), to_um(offset.imag)

    def to_bytes(self) -> bytes:
        """Return the stored form, which has the same bytes on every processor."""
        header = [len(self.offsets), to_um(self.spacing)]
        numbers = np.concatenate([header, self.offsets.ravel(), self.kinds, self.edges.ravel()])
        return numbers.astype(_STORED_INTEGER).tobytes()

    @classmethod
    def from_bytes(cls, content: bytes, origin: Pose, *, is_route_graph: bool) -> WaypointGraph:
        """Return the graph of a result of `to_bytes`, which lacks the other two arguments."""
        numbers = np.frombuffer(content, _STORED_INTEGER).astype(np.int64)
        count, spacing_um = numbers[:_HEADER_LENGTH].tolist()
        offsets, kinds, edges = np.split(numbers[_HEADER_LENGTH:], [2 * count, 3 * count])
        return cls(
            offsets=offsets.reshape(-1, 2),
            edges=edges.reshape(-1, 2),
            kinds=kinds,
            origin=origin,
            spacing=spacing_um / UM_PER_M,
            is_route_graph=is_route_graph,
        )

    @cached_property
    def digest(self) -> str:
        """A hash of the waypoints and the edges."""
        return digest_of(self.to_bytes())
