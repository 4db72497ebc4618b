"""Validates the areas that an operator closes."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from swarm_consensus.features.routes.protocol.operations import COORDINATE_MAX, FloorClosure
from swarm_consensus.features.site.locations import NO_SITE

if TYPE_CHECKING:
    from swarm_consensus.features.site.site import Site


def closure_of(
    site: Site | None, name: str, place: str | tuple[float, ...], radius: float, why: str
) -> FloorClosure:
    """Return a square around a location, or a rectangle; raise ValueError if it is invalid."""
    if site is None:
        raise ValueError(NO_SITE)
    if not re.fullmatch(r'[\w.-]{1,64}', name):
        raise ValueError('the name of an area has 1 to 64 letters, digits, `_`, `-` or `.`')
    if isinstance(place, str):
        if not radius > 0:
            raise ValueError(f'the radius is {radius:g}, but must be greater than 0 m')
        x, y = site.location(place).point
        place = x - radius, y - radius, x + radius, y + radius
    if not all(abs(each) * 1000 <= COORDINATE_MAX for each in place):
        raise ValueError(f'each coordinate must be within {COORDINATE_MAX // 1000} m of 0')
    (left, right), (low, high) = sorted(place[::2]), sorted(place[1::2])
    if left == right or low == high:
        raise ValueError('the rectangle is empty; give two opposite corners')
    rows, columns = site.floor.walls.shape
    corners = [site.floor.point(row, column) for row in (0, rows) for column in (0, columns)]
    xs, ys = zip(*corners, strict=True)
    if right < min(xs) or left > max(xs) or high < min(ys) or low > max(ys):
        raise ValueError('the rectangle is outside the map; give its corners in metres')
    a, b = ((round(x * 1000), round(y * 1000)) for x, y in ((left, low), (right, high)))
    return FloorClosure(name, a, b, True, reason=why)
