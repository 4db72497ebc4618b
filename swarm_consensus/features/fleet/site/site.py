"""A loaded site."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
import hashlib

from swarm_consensus.features.fleet.site.graph.grid import FloorGrid, digest_of
from swarm_consensus.features.fleet.site.graph.parking import (
    ParkingPlan,
    ParkingRules,
    plan_parking,
)
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.features.fleet.site.graph.waypoints import WaypointGraph
from swarm_consensus.features.fleet.site.locations import Location, NoParkingArea, find_location

# The hashes appear in messages for users, so they have only this many hexadecimal digits.
_HASH_LENGTH = 12


@dataclass(frozen=True, eq=False)
class Site:
    """
    The floor plan, its graph and its locations. It does not change while a node runs.

    :param roadmap: answers questions about distances and paths, for robots of one size.
    :param margin: the gap in m between robots on neighbouring waypoints.
    :param route_graph: the GeoJSON of the graph; '' if the graph is computed.
    :param roadmaps: those of the robots with a size of their own by name, and that of the others
        under ''. It is empty if all robots have one size.
    :param warnings: what the files may not mean as they are read.
    """

    roadmap: Roadmap
    margin: float
    locations: tuple[Location, ...]
    route_graph: str = ''
    no_parking: tuple[NoParkingArea, ...] = ()
    roadmaps: Mapping[str, Roadmap] = field(default_factory=dict)
    warnings: tuple[str, ...] = ()
    # The results of `for_robot`, which all of them share.
    _by_roadmap: dict[Roadmap, Site] = field(default_factory=dict, repr=False)

    @property
    def floor(self) -> FloorGrid:
        """Return the walls and the keepout mask."""
        return self.roadmap.floor

    @property
    def graph(self) -> WaypointGraph:
        """Return the waypoints and their edges."""
        return self.roadmap.graph

    @property
    def robot_radius(self) -> float:
        """Return the radius of the circle around a robot, in m."""
        return self.roadmap.radius

    @cached_property
    def digest(self) -> str:
        """Return a hash of the content; paths and the order of locations do not count."""
        return _hash(repr(sorted(self.parts().items())).encode())

    @cached_property
    def usable_locations(self) -> tuple[Location, ...]:
        """The locations that have room for robots of this size."""
        if not self.roadmaps:
            return self.locations
        return tuple(each for each in self.locations if self.roadmap.fits(each.point))

    @cached_property
    def parking(self) -> ParkingPlan:
        """The parking spots for robots of this size."""
        rules = ParkingRules(
            keep_free=tuple(each.point for each in self.locations if not each.parking),
            named=tuple(each.point for each in self.locations if each.parking),
            forbidden=tuple(each.corners for each in self.no_parking),
        )
        return plan_parking(self.roadmap, rules)

    def for_robot(self, robot: str) -> Site:
        """Return the site with the roadmap of a robot. Robots of one size get the same object."""
        roadmap = self.roadmaps.get(robot) or self.roadmaps.get('', self.roadmap)
        self._by_roadmap.setdefault(self.roadmap, self)
        if roadmap not in self._by_roadmap:
            self._by_roadmap[roadmap] = replace(self, roadmap=roadmap)
        return self._by_roadmap[roadmap]

    def sizes(self) -> list[Site]:
        """Return the site for each size of robot, the smallest first."""
        sites = dict.fromkeys(self.for_robot(robot) for robot in ('', *self.roadmaps))
        return sorted(sites, key=lambda site: site.robot_radius)

    def location(self, name: str) -> Location:
        """Return a location; for an unknown name, ValueError suggests the most similar one."""
        return find_location(self.locations, name)

    def parts(self) -> dict[str, str | float | tuple[str, ...]]:
        """Return what robots compare, by its key in swarm.yaml."""
        floor = self.floor
        usual = self.for_robot('').roadmap
        graph = usual.graph.digest
        if usual.lanes is not None:
            graph = digest_of(graph.encode(), usual.lanes.digest.encode())
        place = repr((floor.walls.shape, float(floor.resolution), *map(float, floor.origin)))
        keepout = 'none'
        if floor.keepout is not None and floor.keepout.any():
            keepout = _hash(floor.keepout.tobytes())
        parts: dict[str, str | float | tuple[str, ...]] = {
            'site.map': _hash(place.encode() + floor.walls.tobytes()),
            'site.keepout': keepout,
            'site.graph': graph[:_HASH_LENGTH],
            'site.robot_radius': usual.radius,
            'site.margin': self.margin,
            'site.locations': tuple(sorted(each.name for each in self.locations)),
        }
        # Unused options are left out, so that they do not change a stored hash.
        optional = {
            'site.footprint': usual.shape.corners,
            'site.sizes': sorted((name, each.shape.text()) for name, each in self.roadmaps.items()),
            'site.no_parking': sorted(each.text() for each in self.no_parking),
        }
        parts |= {key: _hash(repr(given).encode()) for key, given in optional.items() if given}
        for location in self.locations:
            without_name = location.text().removeprefix(f'{location.name} ')
            parts[f'site.locations.{location.name}'] = without_name
        return parts


def _hash(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:_HASH_LENGTH]
