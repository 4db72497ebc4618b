"""Which floor a closure takes."""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np

from swarm_consensus.core.geometry.segments import Ints, Mask, near_box, same_as
from swarm_consensus.features.routes.protocol.operations import FloorClosure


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
