"""A loaded site."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
import hashlib

from swarm_consensus.features.site.graph.grid import FloorGrid
from swarm_consensus.features.site.graph.roadmap import Roadmap
from swarm_consensus.features.site.graph.waypoints import WaypointGraph
from swarm_consensus.features.site.locations import Location, find_location

# The hashes appear in messages for users, so they have only this many hexadecimal digits.
_HASH_LENGTH = 12


@dataclass(frozen=True, eq=False)
class Site:
    """
    The floor plan, its graph and its locations. It does not change while a node runs.

    :param roadmap: answers questions about distances and paths.
    :param margin: the gap in m between robots on neighbouring waypoints.
    :param route_graph: the GeoJSON of the graph; '' if the graph is computed.
    """

    roadmap: Roadmap
    margin: float
    locations: tuple[Location, ...]
    route_graph: str = ''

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
        """Return the radius of the robots in m."""
        return self.roadmap.radius

    @cached_property
    def digest(self) -> str:
        """Return a hash of the content; paths and the order of locations do not count."""
        return _hash(repr(sorted(self.parts().items())).encode())

    def location(self, name: str) -> Location:
        """Return a location; for an unknown name, ValueError suggests the most similar one."""
        return find_location(self.locations, name)

    def parts(self) -> dict[str, str | float | tuple[str, ...]]:
        """Return what robots compare, by its key in swarm.yaml."""
        floor = self.floor
        place = repr((floor.walls.shape, float(floor.resolution), *map(float, floor.origin)))
        keepout = 'none'
        if floor.keepout is not None and floor.keepout.any():
            keepout = _hash(floor.keepout.tobytes())
        parts: dict[str, str | float | tuple[str, ...]] = {
            'site.map': _hash(place.encode() + floor.walls.tobytes()),
            'site.keepout': keepout,
            'site.graph': self.graph.digest[:_HASH_LENGTH],
            'site.robot_radius': self.robot_radius,
            'site.margin': self.margin,
            'site.locations': tuple(sorted(each.name for each in self.locations)),
        }
        for location in self.locations:
            without_name = location.text().removeprefix(f'{location.name} ')
            parts[f'site.locations.{location.name}'] = without_name
        return parts


def _hash(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:_HASH_LENGTH]
