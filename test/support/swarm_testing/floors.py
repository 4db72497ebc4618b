"""Floors for the kinematic fleet."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.core.base.geometry.occupancy import FREE, Rectangle, grid_of_walls
from swarm_consensus.features.fleet.site.graph.cache import load_roadmap
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap


def roadmap_of(walls: Iterable[Rectangle], width_m: float, height_m: float) -> Roadmap:
    """Return the roadmap of a room with walls in it, for robots with a radius of 0.2 m."""
    cells, cell_m = grid_of_walls(walls, (0, 0, width_m, height_m))
    return load_roadmap(FloorGrid(cells != FREE, cell_m), 0.2)
