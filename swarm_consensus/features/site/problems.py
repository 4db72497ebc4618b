"""Checks of a loaded site. Each message names the cause and the place."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
import math

from swarm_consensus.features.site.graph.roadmap import Roadmap
from swarm_consensus.features.site.graph.route_graph import blocked_edges
from swarm_consensus.features.site.graph.survey import narrow_passages, unreachable_floor
from swarm_consensus.features.site.locations import Location
from swarm_consensus.features.site.site import Site

_SHOWN_MAX = 5


def location_problems(site: Site) -> Iterator[str]:
    """Yield a message for each location that robots cannot use."""
    placed = []
    for each in site.locations:
        if problem := _misplaced(site, each):
            yield f'{_named(each)} {problem}'
        else:
            placed.append(each)
    main = _largest_group(site, placed)
    outside = [each for each in placed if each not in main]
    passages = narrow_passages(site.roadmap, main[0].point) if outside else []
    for each in outside:
        there = math.isfinite(site.roadmap.distance(main[0].point, each.point))
        back = math.isfinite(site.roadmap.distance(each.point, main[0].point))
        if there or back:
            start, end = (each, main[0]) if there else (main[0], each)
            cause = f'the one-way edges of the graph do not lead from {start.name} to {end.name}'
        elif site.route_graph:
            cause = 'the route graph does not connect them'
        elif passages:
            near = min(passages, key=lambda passage: math.dist(passage.at, each.point))
            cause = f'the nearest narrow {_passage(site, near.at, near.width)}'
        else:
            cause = 'walls, unknown cells or the keepout mask enclose it'
        yield f'{_named(each)} is cut off from {main[0].name}: {cause}'


def _misplaced(site: Site, location: Location) -> str:
    floor, radius, point = site.floor, site.robot_radius, location.point
    (row, column), (rows, columns) = floor.cell(point), floor.walls.shape
    if not floor.contains(point):
        corners = floor.point(0, 0), floor.point(rows - 1, columns - 1)
        return f'is outside the map, whose corners are {_at(corners[0])} and {_at(corners[1])}'
    if floor.walls[row, column]:
        return 'is in a wall, or on unknown cells of the map'
    if floor.blocked[row, column]:
        return 'is in a keepout zone'
    # The map gives the position of a wall only to within a cell.
    if (gap := floor.clearance(point, limit=radius + 1.0)) < radius - floor.resolution / 2:
        return f'is {gap:.2f} m from a wall or keepout zone, but robot_radius is {radius:g} m'
    return '' if site.roadmap.reaches(point) else 'is cut off: no waypoint of the graph is in reach'


def _largest_group(site: Site, locations: Sequence[Location]) -> list[Location]:
    """Return the largest set of locations that can all reach each other."""
    distance = site.roadmap.distance
    largest: list[Location] = []
    while len(locations) > len(largest):
        first, *others = locations
        group, locations = [first], []
        for each in others:
            trip = distance(each.point, first.point) + distance(first.point, each.point)
            (group if math.isfinite(trip) else locations).append(each)
        largest = max(largest, group, key=len)
    return largest


def start_of(site: Site) -> tuple[float, float] | None:
    """Return a point of the floor on which the robots work; None for its largest region."""
    main = _largest_group(site, [each for each in site.locations if not _misplaced(site, each)])
    return main[0].point if main else None


def example_points(site: Site) -> tuple[tuple[float, float], ...]:
    """Return up to two distant points of the reachable floor that are valid as locations."""
    lost = unreachable_floor(site.roadmap)
    points = sorted((round(x, 2), round(y, 2)) for x, y in site.graph.points.tolist())
    points = [each for each in points if not lost[site.floor.cell(each)]]
    found: list[tuple[float, float]] = []
    for order in (points, points[::-1]):
        valid = (each for each in order if not _misplaced(site, Location('example', *each)))
        found += islice(valid, 1)
    return tuple(dict.fromkeys(found))


def site_capacity(roadmap: Roadmap, keep_free: Iterable[tuple[float, float]] = ()) -> int:
    """Return how many robots can park at once while all locations remain reachable."""
    return len(roadmap.parking_spots(keep_free, corridors=True))


def site_summary(site: Site, robots: int) -> Iterator[str]:
    """Yield the size and capacity of the site, and the floor that robots cannot reach."""
    floor, radius, start = site.floor, site.robot_radius, start_of(site)
    height, width = (side * floor.resolution for side in floor.walls.shape)
    chargers = sum(each.charger for each in site.locations)
    yield (
        f'site {site.digest}: {width:.1f} x {height:.1f} m, map {site.parts()["site.map"]}, '
        f'waypoints: {len(site.graph.points)}, locations: {len(site.locations)}, '
        f'chargers: {chargers}'
    )
    free, lost = (~floor.blocked).sum(), unreachable_floor(site.roadmap, start).sum()
    area = floor.resolution**2
    yield f'robots reach {(free - lost) * area:.1f} of {free * area:.1f} m2 of free floor'
    spots = site_capacity(site.roadmap, [each.point for each in site.locations])
    yield f'the site can hold {spots} robots, each on a parking spot; the fleet has {robots}'
    if robots > spots:
        yield 'warning: the fleet is too large for the site, so idle robots will block the others'
    if site.route_graph and (edges := blocked_edges(site.route_graph.encode(), floor, radius)):
        shown = ', '.join(f'{_at(a)} to {_at(b)}' for a, b in edges[:_SHOWN_MAX])
        yield f'warning: edges of the route graph left out for lack of room: {len(edges)}; {shown}'
    passages = narrow_passages(site.roadmap, start)
    for each in passages[:_SHOWN_MAX]:
        yield f'warning: floor is cut off, because the {_passage(site, each.at, each.width)}'
    if (more := len(passages) - _SHOWN_MAX) > 0:
        yield f'warning: {more} more passages are too narrow; `swarm site` draws them'


def _passage(site: Site, at: tuple[float, float], width: float) -> str:
    return f'passage at {_at(at)} is {width:.2f} m wide, for robots of {2 * site.robot_radius:g} m'


def _named(location: Location) -> str:
    return f'site.locations.{location.name} at {_at(location.point)}'


def _at(point: tuple[float, float]) -> str:
    return f'({point[0]:.2f}, {point[1]:.2f})'
