"""Named poses of the site, and their form as a node parameter."""

from __future__ import annotations

import cmath
from collections.abc import Sequence
import difflib
import math
import re
import unicodedata

from swarm_consensus.core.base.geometry.types import FloorRectangle, Point
from swarm_consensus.core.base.values import value
from swarm_consensus.core.settings.problems import did_you_mean
from swarm_consensus.features.fleet.site.shape import RobotShape

NO_SITE = 'swarm.yaml has no `site`'
# An error message repeats at most this many characters of a name.
NAME_SHOWN_MAX = 80
# The message about an unknown name lists at most this many locations.
_SUGGESTIONS_MAX = 5
_NAME_LENGTH_MAX = 64
# A name has no comma, so that it is never mistaken for coordinates.
_NAME_PUNCTUATION = ' _-.'
_OBJECT_ID = re.compile(r'object_\d+')
_NUMBER = r'([-+]?(?:[\d.]\S*|nan|inf))'
_TEXT = re.compile(rf'(.+) {_NUMBER} {_NUMBER}(?: heading {_NUMBER})?( charger)?( parking)?')
_AREA_TEXT = re.compile(rf'(.+) {_NUMBER} {_NUMBER} {_NUMBER} {_NUMBER}')


@value
class Location:
    """
    A named pose in the frame of the map.

    :param heading: in rad; None if any heading will do.
    :param parking: whether it is a parking spot; always False in a client's list.
    :raises ValueError: the name is invalid, or a number is not finite.
    """

    name: str
    x: float
    y: float
    heading: float | None = None
    charger: bool = False
    parking: bool = False

    def __post_init__(self) -> None:
        if not _is_name(self.name):
            raise ValueError(
                f'invalid location name {self.name[:NAME_SHOWN_MAX]!r}: use up to '
                f'{_NAME_LENGTH_MAX} letters, digits, spaces, `_`, `-` or `.`, and begin with a '
                'letter or a digit'
            )
        if self.charger and self.parking:
            raise ValueError(f'location "{self.name}" cannot be both a charger and a parking spot')
        if _OBJECT_ID.fullmatch(self.name):
            raise ValueError(f'invalid location name {self.name!r}: it is the id of a map object')
        if not all(map(math.isfinite, (self.x, self.y, self.heading or 0.0))):
            raise ValueError(f'location "{self.name}" has a number that is not finite')

    @property
    def point(self) -> Point:
        """Return x and y."""
        return self.x, self.y

    def ahead(self, distance: float) -> Point:
        """Return the point `distance` m along the heading; without a heading, the location."""
        step = 0j if self.heading is None else cmath.rect(distance, self.heading)
        return self.x + step.real, self.y + step.imag

    def relative(self, point: Point) -> Point:
        """Return how far a point is ahead and to the left; without a heading, along the axes."""
        x_m, y_m = point
        offset = complex(x_m - self.x, y_m - self.y) * cmath.rect(1.0, -(self.heading or 0.0))
        return offset.real, offset.imag

    def text(self) -> str:
        """Return the entry of the parameter `site_locations`."""
        heading = '' if self.heading is None else f' heading {float(self.heading)}'
        charger = ' charger' if self.charger else ''
        parking = ' parking' if self.parking else ''
        return f'{self.name} {float(self.x)} {float(self.y)}{heading}{charger}{parking}'


@value
class NoParkingArea:
    """A rectangle in which no robot parks."""

    name: str
    corners: FloorRectangle

    def text(self) -> str:
        """Return the entry of the parameter `site_no_parking`."""
        return ' '.join([self.name, *(str(float(each)) for each in self.corners)])


@value
class SiteSource:
    """The paths and values from which a site is built; see `SiteSettings`."""

    map: str
    keepout: str
    graph: str
    grey_is_floor: bool
    margin_m: float
    locations: tuple[Location, ...]
    no_parking: tuple[NoParkingArea, ...]
    # The size of each robot that has its own, by name; '' stands for all others.
    shapes: tuple[tuple[str, RobotShape], ...]


def _is_name(name: str) -> bool:
    # The categories of letters, marks and numbers; scripts such as Thai need the marks.
    is_plain = all(unicodedata.category(x)[0] in 'LMN' or x in _NAME_PUNCTUATION for x in name)
    return is_plain and len(name) <= _NAME_LENGTH_MAX and name[:1].isalnum() and name[-1] != ' '


def is_location_name(name: str) -> bool:
    """Return whether a location can have this name."""
    return _is_name(name) and not _OBJECT_ID.fullmatch(name)


def canonical(name: str) -> str:
    """Return a name in the one of its Unicode forms that locations have."""
    return unicodedata.normalize('NFC', name)


def area_from(text: str) -> NoParkingArea:
    """Parse the result of `NoParkingArea.text`; raise ValueError if it is invalid."""
    found = _AREA_TEXT.fullmatch(text)
    if found is not None:
        name, *numbers = found.groups()
        ax, ay, bx, by = map(float, numbers)
        if math.isfinite(ax + ay + bx + by):
            return NoParkingArea(name, FloorRectangle(ax, ay, bx, by))
    raise ValueError(f'the area without parking {text!r} must be `<name> <x> <y> <x> <y>`')


def location_from(text: str) -> Location:
    """Parse the result of `Location.text`; raise ValueError if it is invalid."""
    found = _TEXT.fullmatch(text)
    if found is None:
        form = '<name> <x> <y> [heading <rad>] [charger] [parking]'
        raise ValueError(f'location {text!r} must be `{form}`')
    name, x, y, heading, charger, parking = found.groups()
    return Location(
        name=canonical(name),
        x=float(x),
        y=float(y),
        heading=float(heading) if heading else None,
        charger=bool(charger),
        parking=bool(parking),
    )


def find_location(locations: Sequence[Location], name: str) -> Location:
    """
    Return the location with a name.

    :raises ValueError: there is none; the message suggests the most similar name.
    """
    by_name = {each.name: each for each in locations}
    name = canonical(name)
    if name in by_name:
        return by_name[name]
    name = name[:NAME_SHOWN_MAX]
    hint = did_you_mean(name, by_name) or _known_names_hint(name, list(by_name))
    raise ValueError(f'no location "{name}"{hint}')


def _known_names_hint(unknown: str, names: list[str]) -> str:
    """Return the end of an error message that lists the names most similar to an unknown one."""
    if not names:
        return '; swarm.yaml has no `site.locations`'
    similar = difflib.get_close_matches(unknown, names, n=_SUGGESTIONS_MAX, cutoff=0.0)
    hint = f'; the site has {", ".join(similar)}'
    if len(names) > _SUGGESTIONS_MAX:
        hint += f' and {len(names) - _SUGGESTIONS_MAX} more'
    return hint
