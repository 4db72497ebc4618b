"""Chooses the parking spot on which a robot waits for a charger, or keeps clear of one."""

from __future__ import annotations

from collections.abc import Collection
from functools import cached_property
import math
from typing import TYPE_CHECKING

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.charging.protocol.errand import Errand, ErrandKind
from swarm_consensus.features.fleet.site.locations import Location

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.site.site import Site

NO_SPOT = -1
# The pause after a drive that has failed.
RETRY_NS = 5 * SECOND


class WaitingSpot:
    """
    One robot's spot.

    :ivar spot: the index of its waypoint, or NO_SPOT.
    :ivar has_arrived: whether the robot has reached it.
    """

    def __init__(self, site: Site) -> None:
        self.spot = NO_SPOT
        self.has_arrived = False
        self._site = site
        # The spot to which the last drive has failed, and when the next one may begin.
        self._bad_spot = NO_SPOT
        self._due_ns = 0

    @property
    def errand(self) -> Errand | None:
        """The drive to the spot, until the robot is there."""
        if self.spot == NO_SPOT or self.has_arrived:
            return None
        return Errand(ErrandKind.PARK, self._spots[self.spot])

    def choose(self, now_ns: int, near: Point, taken: Collection[int]) -> None:
        """Choose the free spot that is nearest to a point, unless a drive has just failed."""
        if now_ns < self._due_ns:
            return
        free = [each for each in self._spots if each != self._bad_spot and each not in taken]
        spots = self._spots
        kinds = self._site.parking.spots

        def rank(spot: int) -> tuple[bool, float]:
            return kinds[spot].is_reserve, math.dist(near, spots[spot].point)

        self.spot = min(free, key=rank, default=NO_SPOT)
        self.has_arrived = False

    def clear(self) -> None:
        """Give up the spot."""
        self.spot = NO_SPOT
        self.has_arrived = False

    def ended(self, now_ns: int, failure: str) -> None:
        """Record the end of the drive; `failure` is '' for a success."""
        if failure:
            self._bad_spot = self.spot
            self._due_ns = now_ns + RETRY_NS
            self.clear()
        else:
            self.has_arrived = True

    @cached_property
    def _spots(self) -> dict[int, Location]:
        points = self._site.parking.points()
        return {spot: Location('parking', *point) for spot, point in points.items()}
