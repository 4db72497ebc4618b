"""Checks of a loaded site. Each message names the cause and the place."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
import math

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.features.fleet.site.graph.survey import (
    NarrowPassage,
    narrow_passages,
    unreachable_floor,
)
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.site.site import Site


def location_problems(site: Site) -> Iterator[str]:
    """Yield a message for each location that robots of no size can use."""
    smallest, *larger = (dict(unusable_locations(each)) for each in site.sizes())
    for location, problem in smallest.items():
        if all(location in each for each in larger):
            yield f'{describe_location(location)} {problem}'


def unusable_locations(site: Site) -> Iterator[tuple[Location, str]]:
    """Yield each location that robots of the site's present size cannot use, and why."""
    placed = []
    for location in site.locations:
        if problem := _placement_problem(site, location):
            yield location, problem
        else:
            placed.append(location)
    connected = _largest_group(site, placed)
    cut_off = [location for location in placed if location not in connected]
    if not cut_off:
        return
    main = connected[0]
    passages = narrow_passages(site.roadmap, main.point)
    for location in cut_off:
        yield (
            location,
            f'is cut off from {main.name}: {_why_cut_off(site, location, main, passages)}',
        )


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
    cell = site.floor.cell(location.point)
    if site.roadmap.outline and not unreachable_floor(site.roadmap, main.point)[cell]:
        return 'the passages are wide enough, but have no room for the turns of the footprint'
    if passages:
        nearest = min(passages, key=lambda passage: math.dist(passage.at, location.point))
        return f'the nearest narrow {describe_passage(site, nearest)}'
    return 'walls, unknown cells or the keepout mask enclose it'


def _has_path(site: Site, start: Location, end: Location) -> bool:
    return math.isfinite(site.roadmap.distance(start.point, end.point))


def _placement_problem(site: Site, location: Location) -> str | None:
    """Return why no robot can stand on a location, or None if one can."""
    floor = site.floor
    radius_m = site.roadmap.stand_radius
    point = location.point
    row, column = floor.cell(point)
    if not floor.contains(point):
        rows, columns = floor.walls.shape
        first_corner = describe_point(floor.point(0, 0))
        last_corner = describe_point(floor.point(rows - 1, columns - 1))
        return f'is outside the map, whose corners are {first_corner} and {last_corner}'
    if floor.walls[row, column]:
        return 'is in a wall, or on unknown cells of the map'
    if floor.blocked[row, column]:
        return 'is in a keepout zone'
    if not site.roadmap.fits(point):
        gap = f'is {floor.clearance(point, radius_m):.2f} m from a wall or keepout zone'
        if site.roadmap.outline:
            return f'{gap}, but the footprint needs {radius_m:.2f} m to turn round'
        return f'{gap}, but robot_radius is {radius_m:g} m'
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


def describe_passage(site: Site, passage: NarrowPassage) -> str:
    """Return where a passage is, and how much too narrow."""
    return (
        f'passage at {describe_point(passage.at)} is {passage.width_m:.2f} m wide, '
        f'for robots of {2 * site.roadmap.drive_radius:g} m'
    )


def describe_location(location: Location) -> str:
    """Return the key of a location, and its place."""
    return f'site.locations.{location.name} at {describe_point(location.point)}'


def describe_point(point: Point) -> str:
    """Return a point to the centimetre."""
    x_m, y_m = point
    return f'({x_m:.2f}, {y_m:.2f})'


def check_new_location(site: Site, location: Location) -> None:
    """Raise ValueError if swarm.yaml could not have a location, beside those that it has."""
    others = (each for each in site.locations if each.name != location.name)
    extended = replace(site, locations=(*others, location), _by_roadmap={})
    problems = [dict(unusable_locations(each)).get(location) for each in extended.sizes()]
    if all(problems):
        raise ValueError(f'{describe_point(location.point)} {problems[0]}')
