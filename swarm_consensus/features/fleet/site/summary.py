"""What `swarm check` and `swarm site` say about a site that robots can use."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.fleet.site.graph.route_graph import blocked_edges, read_route_graph
from swarm_consensus.features.fleet.site.graph.survey import narrow_passages, unreachable_floor
from swarm_consensus.features.fleet.site.problems import (
    describe_location,
    describe_passage,
    describe_point,
    start_of,
    unusable_locations,
)
from swarm_consensus.features.fleet.site.site import Site

# A line lists at most this many edges or passages.
_SHOWN_MAX = 5
MORE_PARKING = (
    'use fewer robots, a smaller site.margin or site.robot_radius, or give a location that is out '
    'of the way `parking: true`'
)


def site_summary(site: Site, swarm: Swarm) -> Iterator[str]:
    """Yield the size and capacity of the site, and what robots cannot reach or obey."""
    floor = site.floor
    height_m, width_m = (side * floor.resolution for side in floor.walls.shape)
    chargers = [location for location in site.locations if location.charger]
    yield (
        f'site {site.digest}: {width_m:.1f} x {height_m:.1f} m, map {site.parts()["site.map"]}, '
        f'waypoints: {len(site.graph.points)}, locations: {len(site.locations)}, '
        f'chargers: {len(chargers)}'
    )
    sites = {robot.name: site.for_robot(robot.name) for robot in swarm.robots}
    sizes = [each for each in site.sizes() if each in sites.values()]
    for sized in sizes:
        lines = _size_summary(sized, sites.values())
        if site.roadmaps:
            names = _listed([name for name, each in sites.items() if each is sized])
            yield f'robots with {sized.roadmap.shape}: {names}'
            lines = (f'  {line}' for line in (*lines, *_location_warnings(sized)))
        yield from lines
    yield from (f'warning: {text}' for text in site.warnings)
    if site.route_graph:
        yield from _ignored_in_route_graph(site, bool(swarm.site.get('right_of_way')))


def _size_summary(site: Site, fleet: Iterable[Site]) -> Iterator[str]:
    """Yield the lines for one size; `fleet` has the site of each robot."""
    floor = site.floor
    start = start_of(site)
    free_cells = (~floor.blocked).sum()
    reached_cells = free_cells - unreachable_floor(site.roadmap, start).sum()
    cell_m2 = floor.resolution**2
    reached_m2 = reached_cells * cell_m2
    yield f'robots reach {reached_m2:.1f} of {free_cells * cell_m2:.1f} m2 of free floor'
    radii_m = [each.robot_radius for each in fleet]
    yield from _parking_lines(site, radii_m)
    yield from _blocked_edge_warnings(site)
    passages = narrow_passages(site.roadmap, start)
    for passage in passages[:_SHOWN_MAX]:
        yield f'warning: floor is cut off, because the {describe_passage(site, passage)}'
    more = len(passages) - _SHOWN_MAX
    if more > 0:
        yield f'warning: {more} more passages are too narrow; `swarm site` draws them'


def _parking_lines(site: Site, radii_m: list[float]) -> Iterator[str]:
    spots = len(site.parking.spots)
    robots = sum(each >= site.robot_radius for each in radii_m)
    fleet = f'{robots} of this size or larger' if site.roadmaps else robots
    yield f'the site can hold {spots} robots, each on a parking spot; the fleet has {fleet}'
    if robots > spots and len(radii_m) > 1:
        bays = ', or add dead ends to the route graph' if site.route_graph else ''
        yield (
            'warning: the fleet is too large for the site, so idle robots will block the others; '
            f'{MORE_PARKING}{bays}'
        )
    for location in site.usable_locations:
        if location.parking and location.point in site.parking.refused:
            yield (
                f'warning: {describe_location(location)} is not used for parking: it is in '
                f'site.no_parking, or within {site.graph.spacing:g} m of a location, another '
                'spot, or a lane without a way around it'
            )


def _location_warnings(site: Site) -> Iterator[str]:
    for location, problem in unusable_locations(site):
        yield f'warning: {describe_location(location)} {problem}'


def _blocked_edge_warnings(site: Site) -> Iterator[str]:
    if not site.route_graph:
        return
    lines = read_route_graph(site.route_graph, site.floor).edges
    if edges := blocked_edges(lines, site.floor, site.roadmap.drive_radius):
        shown = ', '.join(
            f'{describe_point(each.start)} to {describe_point(each.end)}'
            for each in edges[:_SHOWN_MAX]
        )
        yield f'warning: edges of the route graph left out for lack of room: {len(edges)}; {shown}'


def _ignored_in_route_graph(site: Site, has_right_of_way: bool) -> Iterator[str]:
    ignored = read_route_graph(site.route_graph, site.floor).ignored
    for name, owners in ignored.items():
        yield f'warning: the site ignores `{name}` in the route graph, at {_listed(owners)}'
    if site.roadmap.lanes is not None and not has_right_of_way:
        yield (
            'warning: without site.right_of_way Nav2 plans the paths, so the speed limits and '
            'costs of the route graph hold only if its route server has them'
        )


def _listed(names: list[str]) -> str:
    more = f' and {len(names) - _SHOWN_MAX} more' if len(names) > _SHOWN_MAX else ''
    return ', '.join(names[:_SHOWN_MAX]) + more
