"""Finds the floor that robots cannot reach, and the passages that are too narrow for them."""

from __future__ import annotations

import math

import numpy as np
from numpy.typing import NDArray
from scipy import ndimage

from swarm_consensus.core.base.values import value
from swarm_consensus.core.geometry.types import Point
from swarm_consensus.features.site.graph.clearance import FINE, ClearanceField, Territories
from swarm_consensus.features.site.graph.grid import Mask
from swarm_consensus.features.site.graph.roadmap import Roadmap

_AROUND = np.ones((3, 3), bool)


@value
class NarrowPassage:
    """The narrowest place of a passage, and its width in m."""

    at: Point
    width: float


def unreachable_floor(roadmap: Roadmap, start: Point | None = None) -> Mask:
    """Return the free cells that a robot cannot get to from `start`, or from the largest region."""
    floor = roadmap.floor
    field, regions, own = _regions(roadmap, start)
    free = ~floor.blocked
    reached = np.zeros_like(free)
    columns = np.arange(free.shape[1], dtype=np.float64)
    for row in range(len(free)):
        # The middle of a passage may be at the centre or at the corner of a cell.
        for shift in (0.0, 0.5):
            cells = np.stack([columns, np.full_like(columns, row)], axis=1) + shift
            reached[row] |= regions[field.nodes(cells)] == own
    steps = math.ceil(roadmap.radius / floor.resolution) + 1
    return np.asarray(free & ~ndimage.binary_dilation(reached & free, _AROUND, steps, free))


def narrow_passages(roadmap: Roadmap, start: Point | None = None) -> list[NarrowPassage]:
    """Return the widest passage to each region that adjoins that of `start` and is cut off."""
    field, regions, own = _regions(roadmap, start)
    # Gaps of less than half the radius are cracks in the scanned walls, not passages.
    levels = range(field.radius // FINE * FINE, field.radius // 4 - 1, -FINE)
    territories = Territories(field, regions, levels)
    found = []
    for first, second, a, b in territories.crossings(field.radius):
        if own in (first, second):
            trail = territories.trail(a, b)
            room = field.values[trail]
            necks = trail[room == room.min()]
            width = 2 * int(room.min()) * field.step / FINE
            found.append(NarrowPassage(field.point(int(necks[len(necks) // 2])), width))
    return sorted(found, key=lambda each: -each.width)


def _regions(
    roadmap: Roadmap, start: Point | None
) -> tuple[ClearanceField, NDArray[np.int32], int]:
    """Return the number of the region in which the robot fits at each node, and that of `start`."""
    field = ClearanceField(roadmap.floor, roadmap.radius, 0.0)
    regions = ndimage.label(field.values.reshape(-1, field.width) >= field.radius, _AROUND)[
        0
    ].ravel()
    if start is None:
        points = roadmap.graph.points.tolist()
    else:
        points = [roadmap.graph.points[each].tolist() for each in roadmap.entries(start)[:1]]
    found = regions[
        field.nodes(np.array([roadmap.floor.local(at) for at in points]).reshape(-1, 2))
    ]
    return field, regions, int(np.bincount(found[found > 0]).argmax()) if found.any() else -1
