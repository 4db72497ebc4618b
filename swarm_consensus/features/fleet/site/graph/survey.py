"""Finds the floor that robots cannot reach, and the passages that are too narrow for them."""

from __future__ import annotations

import math
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray
from scipy import ndimage

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.site.graph.clearance import FINE, ClearanceField
from swarm_consensus.features.fleet.site.graph.grid import Mask
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.features.fleet.site.graph.territories import Territories

# A cell or a node has eight neighbours.
_NEIGHBOURS = np.ones((3, 3), bool)


@value
class NarrowPassage:
    """The narrowest place of a passage, and its width."""

    at: Point
    width_m: float


class _Regions(NamedTuple):
    """The connected pieces of floor in which the robot fits."""

    field: ClearanceField
    # The number of each node's region, or 0 where the robot does not fit.
    by_node: NDArray[np.int32]
    # The region in which the robots work; None if their start is in no region.
    own: int | None


def unreachable_floor(roadmap: Roadmap, start: Point | None = None) -> Mask:
    """Return the free cells that a robot cannot get to from `start`, or from the largest region."""
    floor = roadmap.floor
    regions = _find_regions(roadmap, start)
    free = ~floor.blocked
    if regions.own is None:
        return free
    # The cells on which the centre of the robot can be.
    reached = np.zeros_like(free)
    columns = np.arange(free.shape[1], dtype=np.float64)
    for row in range(len(free)):
        corners = np.stack([columns, np.full_like(columns, row)], axis=1)
        # The middle of a passage may be at the corner or at the centre of a cell.
        for positions in (corners, corners + 0.5):
            reached[row] |= regions.by_node[regions.field.nodes(positions)] == regions.own
    # The body of the robot also covers the free cells within its radius.
    radius_cells = math.ceil(roadmap.radius / floor.resolution) + 1
    covered = ndimage.binary_dilation(reached & free, _NEIGHBOURS, radius_cells, mask=free)
    return np.asarray(free & ~covered)


def narrow_passages(roadmap: Roadmap, start: Point | None = None) -> list[NarrowPassage]:
    """Return the widest passage to each region that adjoins that of `start` and is cut off."""
    regions = _find_regions(roadmap, start)
    field = regions.field
    # The regions grow into ever narrower floor, node by node. Gaps of less than half the radius
    # are cracks in the scanned walls, not passages.
    widest_level = field.radius // FINE * FINE
    narrowest_level = field.radius // 4
    levels = range(widest_level, narrowest_level - 1, -FINE)
    territories = Territories(field, regions.by_node, levels)
    passages = []
    for crossing in territories.crossings(enough=field.radius):
        if regions.own not in (crossing.first_region, crossing.second_region):
            continue
        trail = territories.trail(crossing)
        clearances = field.values[trail]
        narrowest = trail[clearances == clearances.min()]
        middle = int(narrowest[len(narrowest) // 2])
        width_m = 2 * int(clearances.min()) * field.step_m / FINE
        passages.append(NarrowPassage(field.point(middle), width_m))
    return sorted(passages, key=lambda passage: -passage.width_m)


def _find_regions(roadmap: Roadmap, start: Point | None) -> _Regions:
    """Return the regions. The own one is that of `start`, or the one with most waypoints."""
    field = ClearanceField(roadmap.floor, roadmap.drive_radius, margin_m=0.0)
    fits = field.values.reshape(-1, field.width) >= field.radius
    labels, _ = ndimage.label(fits, _NEIGHBOURS)
    by_node = labels.ravel()

    points = roadmap.graph.points
    if start is not None:
        points = points[roadmap.entries(start)[:1]]
    cells = np.array([roadmap.floor.local(point) for point in points.tolist()]).reshape(-1, 2)
    at_points = by_node[field.nodes(cells)]
    at_points = at_points[at_points > 0]
    own = int(np.bincount(at_points).argmax()) if len(at_points) else None
    return _Regions(field, by_node, own)
