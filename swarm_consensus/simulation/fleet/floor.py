"""The floor that simulated robots share: its walls, its bodies, and the contacts between them."""

from __future__ import annotations

import math
from typing import Protocol

import numpy as np
from scipy.ndimage import distance_transform_edt

from swarm_consensus.core.geometry.types import Point, Pose
from swarm_consensus.features.site.graph.grid import FloorGrid
from swarm_consensus.features.site.graph.roadmap import Roadmap

# A contact has ended once the gap is this wide.
PARTED_M = 0.1


class FloorBody(Protocol):
    """A disc on the floor."""

    at: Pose


class SharedFloor:
    """
    The true state of a site.

    :ivar walls: the floor without its keepout mask, which no robot can touch or see.
    :ivar bodies: the bodies that block each other.
    """

    def __init__(self, roadmap: Roadmap) -> None:
        self.roadmap, self.radius_m, grid = roadmap, roadmap.radius, roadmap.floor
        self.walls = FloorGrid(grid.walls, grid.resolution, grid.origin, None)
        # The distance from each cell to the nearest wall; the exact query is too slow here.
        self._cells = distance_transform_edt(np.pad(~grid.walls, 1)).astype(np.float32)
        self.bodies: list[FloorBody] = []
        self.wall_contacts = self.robot_contacts = 0
        self._touching: set[frozenset[FloorBody | None]] = set()

    def wall_m(self, place: Point) -> float:
        """Return the distance to the nearest wall; near a corner it is exact to 0.2 cells."""
        if not self.walls.contains(place):
            return 0.0
        x, y = self.walls.local(place)
        (column, right), (row, up) = divmod(x + 0.5, 1.0), divmod(y + 0.5, 1.0)
        (a, b), (c, d) = self._cells[
            int(row) : int(row) + 2, int(column) : int(column) + 2
        ].tolist()
        cells = (a + (b - a) * right) * (1.0 - up) + (c + (d - c) * right) * up
        return float(cells - 0.5) * self.walls.resolution

    def near(self, body: FloorBody, range_m: float) -> list[FloorBody]:
        """Return the other bodies whose centre is within a range of a body's."""
        x_m, y_m, _ = body.at
        return [
            each
            for each in self.bodies
            if math.hypot(each.at[0] - x_m, each.at[1] - y_m) < range_m and each is not body
        ]

    def touch(self, body: FloorBody, other: FloorBody | None, gap_m: float) -> bool:
        """Return whether a body touches another one or a wall (None); count each contact once."""
        pair = frozenset((body, other))
        if gap_m > PARTED_M:
            self._touching.discard(pair)
        elif gap_m < 0.0 and pair not in self._touching:
            self._touching.add(pair)
            self.wall_contacts += other is None
            self.robot_contacts += other is not None
        return gap_m < 0.0
