"""Validates the areas that an operator closes."""

from __future__ import annotations

from collections.abc import Sequence
import re
from typing import TYPE_CHECKING

from swarm_consensus.core.base.geometry.types import Point, point_to_mm
from swarm_consensus.core.base.units import MM_PER_M
from swarm_consensus.features.fleet.routes.protocol.operations import (
    COORDINATE_MAX_MM,
    FloorClosure,
    in_range_m,
)
from swarm_consensus.features.fleet.site.locations import NO_SITE, Location, find_location

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.site.site import Site


def closure_of(
    site: Site | None,
    name: str,
    place: str | tuple[float, ...],
    radius_m: float,
    why: str,
    locations: Sequence[Location] | None = None,
) -> FloorClosure:
    """
    Return a square around a location, or a rectangle; raise ValueError if it is invalid.

    :param place: the name of a location, or x, y, x, y of two opposite corners in metres.
    :param locations: the present ones; None for those of swarm.yaml.
    """
    if site is None:
        raise ValueError(NO_SITE)
    if not re.fullmatch(r'[\w.-]{1,64}', name):
        raise ValueError('the name of an area has 1 to 64 letters, digits, `_`, `-` or `.`')
    known = site.locations if locations is None else locations
    corners = _square(known, place, radius_m) if isinstance(place, str) else place
    if not in_range_m(*corners):
        raise ValueError(f'each coordinate must be within {COORDINATE_MAX_MM // MM_PER_M} m of 0')
    x_a, y_a, x_b, y_b = corners
    if x_a == x_b or y_a == y_b:
        raise ValueError('the rectangle is empty; give two opposite corners')
    low = min(x_a, x_b), min(y_a, y_b)
    high = max(x_a, x_b), max(y_a, y_b)
    if not _overlaps_map(site, low, high):
        raise ValueError('the rectangle is outside the map; give its corners in metres')
    return FloorClosure(name, point_to_mm(low), point_to_mm(high), area=True, reason=why)


def _square(locations: Sequence[Location], location: str, radius_m: float) -> tuple[float, ...]:
    # This form of the test also refuses NaN.
    if not radius_m > 0:
        raise ValueError(f'the radius is {radius_m:g}, but must be greater than 0 m')
    x, y = find_location(locations, location).point
    return x - radius_m, y - radius_m, x + radius_m, y + radius_m


def _overlaps_map(site: Site, low: Point, high: Point) -> bool:
    """Return whether a rectangle overlaps the bounding box of the map, which may be rotated."""
    left, bottom = low
    right, top = high
    rows, columns = site.floor.walls.shape
    corners = [site.floor.point(row, column) for row in (0, rows) for column in (0, columns)]
    xs = [x for x, _ in corners]
    ys = [y for _, y in corners]
    return right >= min(xs) and left <= max(xs) and top >= min(ys) and bottom <= max(ys)
