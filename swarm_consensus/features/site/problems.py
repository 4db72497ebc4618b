"""Checks of a loaded site. Each message names the cause and the place."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
import math

from swarm_consensus.core.geometry.types import Point
from swarm_consensus.features.site.graph.roadmap import Roadmap
from swarm_consensus.features.site.graph.route_graph import blocked_edges
from swarm_consensus.features.site.graph.survey import (
    NarrowPassage,
    narrow_passages,
    unreachable_floor,
)
from swarm_consensus.features.site.locations import Location
from swarm_consensus.features.site.site import Site

# A summary lists at most this many edges or passages.
_SHOWN_MAX = 5


def location_problems(site: Site) -> Iterator[str]:
    """Yield a message for each location that robots cannot use."""
    placed = []
    for location in site.locations:
        if problem := _placement_problem(site, location):
            yield f'{_describe_location(location)} {problem}'
        else:
            placed.append(location)
    connected = _largest_group(site, placed)
    cut_off = [location for location in placed if location not in connected]
    if not cut_off:
        return
    main = connected[0]
    passages = narrow_passages(site.roadmap, main.point)
    for location in cut_off:
        cause = _why_cut_off(site, location, main, passages)
        yield f'{_describe_location(location)} is cut off from {main.name}: {cause}'


def _why_cut_off(
    site: Site, location: Location, main: Location, passages: Sequence[NarrowPassage]
) -> str:
    """Return why robots cannot drive from `main` to a location and back."""
    if _has_path(site, main, location):
        return f'the one-way edges of the graph do not lead from {location.name} to {main.name}'
    if _has_path(site, location, main):
        return f'the one-way edges of the graph do not lead from {main.name} to {location.name}'
    if site.route_graph:
        return 'the route graph does not connect them'
    if passages:
        nearest = min(passages, key=lambda passage: math.dist(passage.at, location.point))
        return f'the nearest narrow {_describe_passage(site, nearest)}'
    return 'walls, unknown cells or the keepout mask enclose it'


def _has_path(site: Site, start: Location, end: Location) -> bool:
    return math.isfinite(site.roadmap.distance(start.point, end.point))


def _placement_problem(site: Site, location: Location) -> str | None:
    """Return why no robot can stand on a location, or None if one can."""
    floor = site.floor
    radius_m = site.robot_radius
    point = location.point
    row, column = floor.cell(point)
    if not floor.contains(point):
        rows, columns = floor.walls.shape
        first_corner = _describe_point(floor.point(0, 0))
        last_corner = _describe_point(floor.point(rows - 1, columns - 1))
        return f'is outside the map, whose corners are {first_corner} and {last_corner}'
    if floor.walls[row, column]:
        return 'is in a wall, or on unknown cells of the map'
    if floor.blocked[row, column]:
        return 'is in a keepout zone'
    gap_m = floor.clearance(point, limit_m=radius_m + 1.0)
    # The map gives the position of a wall only to within a cell.
    if gap_m < radius_m - floor.resolution / 2:
        return f'is {gap_m:.2f} m from a wall or keepout zone, but robot_radius is {radius_m:g} m'
    if not site.roadmap.reaches(point):
        return 'is cut off: no waypoint of the graph is in reach'
    return None


def _largest_group(site: Site, locations: Sequence[Location]) -> list[Location]:
    """Return the largest set of locations that can all reach each other."""
    largest: list[Location] = []
    ungrouped = list(locations)
    while len(ungrouped) > len(largest):
        first, *others = ungrouped
        group = [first]
        ungrouped = []
        for other in others:
            if _has_path(site, other, first) and _has_path(site, first, other):
                group.append(other)
            else:
                ungrouped.append(other)
        if len(group) > len(largest):
            largest = group
    return largest


def start_of(site: Site) -> Point | None:
    """Return a point of the floor on which the robots work; None for its largest region."""
    placed = [each for each in site.locations if _placement_problem(site, each) is None]
    connected = _largest_group(site, placed)
    return connected[0].point if connected else None


def example_points(site: Site) -> tuple[Point, ...]:
    """Return up to two distant points of the reachable floor that are valid as locations."""
    unreachable = unreachable_floor(site.roadmap)
    points = sorted((round(x, 2), round(y, 2)) for x, y in site.graph.points.tolist())
    points = [point for point in points if not unreachable[site.floor.cell(point)]]
    leftmost = _first_valid(site, points)
    rightmost = _first_valid(site, reversed(points))
    if leftmost is None or rightmost is None:
        return ()
    return (leftmost,) if leftmost == rightmost else (leftmost, rightmost)


def _first_valid(site: Site, points: Iterable[Point]) -> Point | None:
    for x, y in points:
        if _placement_problem(site, Location('example', x, y)) is None:
            return x, y
    return None


def site_capacity(roadmap: Roadmap, keep_free: Iterable[Point] = ()) -> int:
    """Return how many robots can park at once while all locations remain reachable."""
    return len(roadmap.parking_spots(keep_free, corridors=True))


def site_summary(site: Site, robots: int) -> Iterator[str]:
    """Yield the size and capacity of the site, and the floor that robots cannot reach."""
    floor = site.floor
    start = start_of(site)
    height_m, width_m = (side * floor.resolution for side in floor.walls.shape)
    chargers = [location for location in site.locations if location.charger]
    yield (
        f'site {site.digest}: {width_m:.1f} x {height_m:.1f} m, map {site.parts()["site.map"]}, '
        f'waypoints: {len(site.graph.points)}, locations: {len(site.locations)}, '
        f'chargers: {len(chargers)}'
    )
    free_cells = (~floor.blocked).sum()
    reached_cells = free_cells - unreachable_floor(site.roadmap, start).sum()
    cell_m2 = floor.resolution**2
    reached_m2 = reached_cells * cell_m2
    yield f'robots reach {reached_m2:.1f} of {free_cells * cell_m2:.1f} m2 of free floor'
    spots = site_capacity(site.roadmap, [location.point for location in site.locations])
    yield f'the site can hold {spots} robots, each on a parking spot; the fleet has {robots}'
    if robots > spots:
        yield 'warning: the fleet is too large for the site, so idle robots will block the others'
    yield from _route_graph_warnings(site)
    yield from _passage_warnings(site, start)


def _route_graph_warnings(site: Site) -> Iterator[str]:
    if not site.route_graph:
        return
    edges = blocked_edges(site.route_graph.encode(), site.floor, site.robot_radius)
    if edges:
        shown = ', '.join(
            f'{_describe_point(start)} to {_describe_point(end)}'
            for start, end in edges[:_SHOWN_MAX]
        )
        yield f'warning: edges of the route graph left out for lack of room: {len(edges)}; {shown}'


def _passage_warnings(site: Site, start: Point | None) -> Iterator[str]:
    passages = narrow_passages(site.roadmap, start)
    for passage in passages[:_SHOWN_MAX]:
        yield f'warning: floor is cut off, because the {_describe_passage(site, passage)}'
    more = len(passages) - _SHOWN_MAX
    if more > 0:
        yield f'warning: {more} more passages are too narrow; `swarm site` draws them'


def _describe_passage(site: Site, passage: NarrowPassage) -> str:
    return (
        f'passage at {_describe_point(passage.at)} is {passage.width_m:.2f} m wide, '
        f'for robots of {2 * site.robot_radius:g} m'
    )


def _describe_location(location: Location) -> str:
    return f'site.locations.{location.name} at {_describe_point(location.point)}'


def _describe_point(point: Point) -> str:
    x_m, y_m = point
    return f'({x_m:.2f}, {y_m:.2f})'
