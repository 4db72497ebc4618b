"""Tells the things that stand ahead of a driving robot from those that only pass by."""

from __future__ import annotations

from collections.abc import Sequence
import math
from typing import NamedTuple

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.routes.messages import Corners

# The interval of the looks ahead. A person walks about 0.6 m in this time.
LOOK_NS = SECOND // 2
# A thing has stayed in place if its centre has moved less than this since the last look.
STAYED_M = 0.12
# A thing has walked if it has moved further. From beyond the second distance, it is another thing.
WALKED_M = 0.3
SAME_THING_M = 1.0
# A thing that has walked stands only after this long, since people hesitate before a robot.
HESITATION_NS = 9 * SECOND // 2


class _Thing(NamedTuple):
    """Where a thing was at the last look, and when it last walked; None if it never has."""

    centre: Point
    walked_ns: int | None


class StandingThings:
    """Compares each look with the one before."""

    def __init__(self) -> None:
        self._things: list[_Thing] = []
        self._looked_ns = -LOOK_NS

    def is_due(self, now_ns: int) -> bool:
        """Return whether it is time for the next look."""
        return now_ns - self._looked_ns >= LOOK_NS

    def observe(self, now_ns: int, seen: Sequence[Corners]) -> list[Corners]:
        """Take the things that a look has shown, and return those that stand."""
        has_paused = now_ns - self._looked_ns > 2 * LOOK_NS
        before = [] if has_paused else self._things
        self._looked_ns = now_ns
        self._things = []
        standing = []
        for corners in seen:
            low_x, low_y, high_x, high_y = corners
            centre = (low_x + high_x) / 2, (low_y + high_y) / 2
            moved_m, walked_ns = _traced(centre, before, now_ns)
            self._things.append(_Thing(centre, walked_ns))
            hesitates = walked_ns is not None and now_ns - walked_ns < HESITATION_NS
            if moved_m < STAYED_M and not hesitates:
                standing.append(corners)
        return standing


def _traced(centre: Point, before: Sequence[_Thing], now_ns: int) -> tuple[float, int | None]:
    """Return how far a thing has moved since the last look, and when it last walked."""
    nearest = min(before, key=lambda each: math.dist(centre, each.centre), default=None)
    if nearest is None or (moved_m := math.dist(centre, nearest.centre)) > SAME_THING_M:
        return math.inf, None
    return moved_m, now_ns if moved_m > WALKED_M else nearest.walked_ns
