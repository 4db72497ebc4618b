"""Which floor a closure takes."""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np

from swarm_consensus.core.base.geometry.segments import (
    Ints,
    Mask,
    Segment,
    close_pairs,
    near_box,
    rows_of,
    same_as,
)
from swarm_consensus.features.fleet.routes.protocol.operations import FloorClosure

# The points that divide an edge are rounded, and so up to this far from it.
_ON_EDGE_MM = 2


def closed_by(closures: Iterable[FloorClosure], segments: Ints, clearance_mm: int) -> Mask:
    """Return which segments (rows) are a closed edge, or take the robot into a closed area."""
    closed = np.zeros(len(segments), bool)
    for closure in closures:
        if closure.area:
            # The centre of a robot must stay half a clearance away from the area.
            closed |= near_box(segments, closure.a, closure.b, clearance_mm // 2)
        else:
            closed |= same_as(segments, closure.a, closure.b)
    return closed


def contains_closed(closure: FloorClosure, segments: Ints, clearance_mm: int) -> Mask:
    """Like `closed_by`, and also the edges of which a closed step is a part."""
    closed = closed_by([closure], segments, clearance_mm)
    if not closure.area:
        ends = rows_of(map(Segment.at, (closure.a, closure.b)))
        _, found = close_pairs(ends, segments, _ON_EDGE_MM)
        closed |= np.bincount(found, minlength=len(segments)) == len(ends)
    return closed


def is_near_closure(closures: Iterable[FloorClosure], step: Segment, clearance_mm: int) -> bool:
    """Return whether a step takes the robot into a closed area, or the box of a closed edge."""
    return any(near_box(rows_of([step]), x.a, x.b, clearance_mm // 2).any() for x in closures)
