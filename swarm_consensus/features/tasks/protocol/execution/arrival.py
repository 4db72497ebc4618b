"""Where a robot stands for a task on a site."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from swarm_consensus.features.site.graph.roadmap import Roadmap

# A task may be this deep in an obstacle, such as a shelf.
DEPTH_M = 0.5


def standing_place(roadmap: Roadmap, point: tuple[float, float]) -> tuple[float, float] | None:
    """Return the nearest point where a robot fits, on the same side of any wall; or None."""
    import numpy as np
    from scipy.ndimage import distance_transform_edt

    floor, radius = roadmap.floor, roadmap.radius
    if floor.clearance(point, 2 * radius) >= radius:
        return point
    # The window also has the walls that are within a radius of any candidate.
    reach = DEPTH_M + 2 * radius
    half = math.ceil((reach + radius) / floor.resolution) + 1
    centre = np.array(floor.cell(point))
    low = np.maximum(centre - half, 0)
    high = np.maximum(centre + half + 1, 0)
    free = ~floor.blocked[low[0] : high[0], low[1] : high[1]]
    if not free.any():
        return None
    cells = np.argwhere(free) + low
    clearance = distance_transform_edt(np.pad(free, 1))[1:-1, 1:-1][free] - 0.5
    apart = np.hypot(*(cells - centre).T) * floor.resolution
    # The nearest free cell decides on which side of an obstacle the point is.
    side = floor.point(*cells[apart.argmin()].tolist())
    fits = np.flatnonzero((clearance * floor.resolution >= radius) & (apart <= reach))
    if apart.min() <= DEPTH_M:
        for row, column in cells[fits[apart[fits].argsort(kind='stable')]].tolist():
            if floor.in_sight(side, floor.point(row, column)):
                return floor.point(row, column)
    return None
