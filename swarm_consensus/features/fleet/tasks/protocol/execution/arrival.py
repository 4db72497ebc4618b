"""Where a robot stands for a task on a site."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from swarm_consensus.core.base.geometry.types import Point, Pose

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap

# A task may be this deep in an obstacle, such as a shelf.
DEPTH_M = 0.5


def standing_place(roadmap: Roadmap, point: Point) -> Point | None:
    """Return the nearest point where a robot fits, on the same side of any wall; or None."""
    import numpy as np
    from scipy.ndimage import distance_transform_edt

    floor = roadmap.floor
    radius_m = roadmap.stand_radius
    if floor.clearance(point, 2 * radius_m) >= radius_m:
        return point

    # Only a window of the grid is searched. It includes the walls within a radius of any candidate.
    reach_m = DEPTH_M + 2 * radius_m
    half_cells = math.ceil((reach_m + radius_m) / floor.resolution) + 1
    centre = np.array(floor.cell(point))
    first_row, first_column = np.maximum(centre - half_cells, 0)
    end_row, end_column = np.maximum(centre + half_cells + 1, 0)
    free = ~floor.blocked[first_row:end_row, first_column:end_column]
    if not free.any():
        return None

    # These arrays have one entry for each free cell of the window.
    cells = np.argwhere(free) + np.array((first_row, first_column))
    clearance_cells = distance_transform_edt(np.pad(free, 1))[1:-1, 1:-1][free] - 0.5
    distance_m = np.hypot(*(cells - centre).T) * floor.resolution
    if distance_m.min() > DEPTH_M:
        return None

    # The nearest free cell decides on which side of an obstacle the point is.
    side = floor.point(*cells[distance_m.argmin()].tolist())
    has_room = clearance_cells * floor.resolution >= radius_m
    candidates = np.flatnonzero(has_room & (distance_m <= reach_m))
    nearest_first = candidates[distance_m[candidates].argsort(kind='stable')]
    for row, column in cells[nearest_first].tolist():
        candidate = floor.point(row, column)
        if floor.in_sight(side, candidate):
            return candidate
    return None


def trapped_text(roadmap: Roadmap, pose: Pose) -> str:
    """Return why no task can begin where a robot stands, or ''."""
    from swarm_consensus.features.fleet.site.graph.exits import departures

    x_m, y_m, _ = pose
    point = x_m, y_m
    if roadmap.fits(point):
        return ''
    where = f'at ({x_m:.1f}, {y_m:.1f})'
    remedy = 'localize it again, or drive it out by hand'
    if roadmap.floor.is_keepout(point):
        return f'it is in a keepout zone, {where}; {remedy}'
    if roadmap.can_turn_round(point):
        place = standing_place(roadmap, point)
        if place is None or not roadmap.reaches(place):
            return f'it is in a wall of the map or too near to one, {where}; {remedy}'
    elif not departures(roadmap, pose):
        return f'it has no room to turn or to drive on, {where}; {remedy}'
    return ''
