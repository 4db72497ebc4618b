"""Tells the things that stand ahead of a driving robot from those that only pass by."""

from __future__ import annotations

from collections.abc import Sequence
import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.geometry.types import Point
from swarm_consensus.features.routes.messages import Corners

# The interval of the looks ahead. A person walks about 0.6 m in this time.
LOOK_NS = SECOND // 2
# A thing stands if its centre has moved less than this since the last look.
STANDS_M = 0.12


class StandingThings:
    """
    Compares each look with the one before.

    :ivar standing: the things that both have shown at the same place.
    """

    def __init__(self) -> None:
        self.standing: list[Corners] = []
        self._centres: list[Point] = []
        self._looked_ns = -LOOK_NS

    def is_due(self, now_ns: int) -> bool:
        """Return whether it is time for the next look."""
        return now_ns - self._looked_ns >= LOOK_NS

    def observe(self, now_ns: int, things: Sequence[Corners]) -> None:
        """Take the things that a look has shown."""
        has_paused = now_ns - self._looked_ns > 2 * LOOK_NS
        before = [] if has_paused else self._centres
        self._looked_ns = now_ns
        self._centres = [_centre(each) for each in things]
        self.standing = [
            thing
            for thing, centre in zip(things, self._centres, strict=True)
            if any(math.dist(centre, each) < STANDS_M for each in before)
        ]


def _centre(corners: Corners) -> Point:
    low_x, low_y, high_x, high_y = corners
    return (low_x + high_x) / 2, (low_y + high_y) / 2
