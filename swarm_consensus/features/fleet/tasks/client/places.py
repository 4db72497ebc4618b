"""The places of tasks, as users give them and as lists show them."""

from __future__ import annotations

from collections.abc import Sequence
import re

from swarm_consensus.features.fleet.site.locations import Location, find_location
from swarm_consensus.features.fleet.tasks.protocol.itinerary import Itinerary, LoadState, TaskPlace

# The name of a location, or x and y, or x, y and z, in m.
PlaceOrName = str | Sequence[float]

_LOADS = {
    LoadState.WAITING: 'not picked up',
    LoadState.PICKING_UP: 'the load may be on {}',
    LoadState.ON_ROBOT: 'the load is on {}',
    LoadState.DELIVERED: 'delivered',
    LoadState.ABANDONED: 'given up',
}
_OBJECT_ID = re.compile(r'object_\d+')


def is_object_id(name: str) -> bool:
    """Return whether a name is that of a map object, and not of a location."""
    return bool(_OBJECT_ID.fullmatch(name))


def place_at(location: Location) -> TaskPlace:
    """Return the place of a named location."""
    return TaskPlace(
        location.x,
        location.y,
        location=location.name,
        has_heading=location.heading is not None,
        heading=location.heading or 0.0,
    )


def task_place(place: PlaceOrName, locations: Sequence[Location]) -> TaskPlace:
    """
    Return the place for a name or for coordinates.

    :raises ValueError: the name is unknown, or the number of coordinates is wrong.
    """
    if isinstance(place, str):
        return place_at(find_location(locations, place))
    if len(place) not in (2, 3):
        raise ValueError(f'the place is {place!r}; give a location, or x and y in m')
    x_m, y_m, *rest = map(float, place)
    return TaskPlace(x_m, y_m, rest[0] if rest else 0.0)


def load_text(itinerary: Itinerary) -> str:
    """Return where the load of a transport is; '' for another task."""
    text = _LOADS[itinerary.load].format(itinerary.carrier) if itinerary.transport else ''
    return f'{text} (unconfirmed)' if itinerary.unconfirmed else text


def itinerary_text(itinerary: Itinerary) -> str:
    """Return a task's priority, places and load, such as `from inbound to 3, 4`."""
    names = [each.location or f'{each.x:g}, {each.y:g}' for each in itinerary.places]
    urgent = f'priority {itinerary.priority}; ' if itinerary.priority else ''
    if not itinerary.transport:
        return f'{urgent}at {names[0]}'
    return f'{urgent}from {names[0]} to {names[1]}; {load_text(itinerary)}'
