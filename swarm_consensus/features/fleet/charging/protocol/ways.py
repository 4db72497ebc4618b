"""The chargers of a site as one robot sees them: how far they are, and which ones are closed."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
import math
from typing import TYPE_CHECKING

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.features.fleet.site.blockages import BlockedFloor
from swarm_consensus.features.fleet.site.locations import Location

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.site.graph.open_floor import OpenFloor
    from swarm_consensus.features.fleet.site.site import Site

# The distances are computed again after the robot has moved this far.
UPDATE_M = 1.0
# A robot blocks a charger within this many times the spacing of the waypoints.
BLOCKS_SPACINGS = 1.1


class ChargerWays:
    """
    The distances from the robot to the chargers.

    :param dock_m: the setting `site.dock_distance`.
    :ivar here: the robot's position; None while it is unknown.
    :ivar ways_m: the distance to each charger; empty before the first position.
    :ivar closed: the chargers that closed floor or a lost robot keeps this robot from.
    """

    def __init__(self, site: Site, dock_m: float) -> None:
        self.chargers = {each.name: each for each in site.usable_locations if each.charger}
        self.here: Point | None = None
        self.ways_m: dict[str, float] = {}
        self.closed: set[str] = set()
        self._site = site
        self._dock_m = dock_m
        # Both are None while all floor is open.
        self._blocked: BlockedFloor | None = None
        self._open: OpenFloor | None = None
        # The position for which `ways_m` was computed; None if that must be repeated.
        self._ways_from: Point | None = None
        self._farthest_m: dict[tuple[str, ...], float] = {}

    def update(self) -> None:
        """Compute the distances again, if the robot has moved."""
        here = self.here
        if here is None or (self._ways_from and math.dist(here, self._ways_from) <= UPDATE_M):
            return
        distance = self._site.roadmap.distance
        self.ways_m = {name: distance(here, each.point) for name, each in self.chargers.items()}
        # A pose in an obstacle has no path, and the next one may have.
        self._ways_from = None if math.inf in self.ways_m.values() else here
        self.closed = set()
        if self._open is not None:
            self._go_around(self._open, here)

    def block(self, blocked: BlockedFloor | None) -> None:
        """Record the floor that is blocked now."""
        if blocked == self._blocked:
            return
        # SciPy is slow to load, and a worker without a site needs none.
        from swarm_consensus.features.fleet.site.graph.open_floor import open_floor

        self._blocked = blocked
        self._open = None if blocked is None else open_floor(self._site.roadmap, blocked)
        self._farthest_m = {}
        self._ways_from = None
        self.update()

    def _go_around(self, floor: OpenFloor, here: Point) -> None:
        """Add the detours to the distances, and find the chargers that are closed."""
        chargers = [each for each in self.chargers.values() if self.ways_m[each.name] < math.inf]
        open_m = floor.distances(here, [each.point for each in chargers])
        for charger, way_m in zip(chargers, open_m, strict=True):
            if way_m == math.inf or floor.covering(charger.ahead(self._dock_m)):
                self.closed.add(charger.name)
            else:
                self.ways_m[charger.name] = way_m

    def nearest(self, within_m: float) -> Location | None:
        """Return the nearest charger, if it is within a straight distance."""
        here = self.here
        if here is None:
            return None
        nearest = min(self.chargers.values(), key=lambda each: math.dist(here, each.point))
        return nearest if math.dist(here, nearest.point) <= within_m else None

    def blocked(self) -> Location | None:
        """Return the charger that is so near that no other robot can use it."""
        return self.nearest(BLOCKS_SPACINGS * self._site.graph.spacing)

    def reachable(self, reach_m: float) -> list[str]:
        """Return the open chargers within a path distance, nearest first."""
        names = [name for name, way_m in self.ways_m.items() if way_m <= reach_m]
        return sorted(set(names) - self.closed, key=lambda name: (self.ways_m[name], name))

    def sound(self, bad: Collection[str]) -> list[str]:
        """Return the chargers without a known problem, or all if there are none."""
        cut_off = [name for name, way_m in self.ways_m.items() if way_m == math.inf]
        excluded = {*bad, *self.closed, *cut_off}
        return [name for name in self.chargers if name not in excluded] or list(self.chargers)

    def way_m(self, names: Iterable[str]) -> float:
        """Return the distance to the nearest of some chargers; 0 if there is no path."""
        ways_m = [self.ways_m.get(name, math.inf) for name in names]
        return min((each for each in ways_m if each < math.inf), default=0.0)

    def farthest_m(self, names: Sequence[str]) -> float:
        """Return the longest path from anywhere on the site to the nearest of some chargers."""
        key = tuple(names)
        if key not in self._farthest_m:
            points = [self.chargers[name].point for name in names]
            floor = self._open or self._site.roadmap
            self._farthest_m = {key: floor.farthest(points)}
        return self._farthest_m[key]
