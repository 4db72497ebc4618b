"""The locations of the site."""

from __future__ import annotations

from typing import Annotated

import msgspec
from msgspec import Struct

from swarm_consensus.features.fleet.dispatch.documents import (
    Coordinate,
    InputDocument,
    MayBeStale,
    WorkName,
    about,
)
from swarm_consensus.features.fleet.site.locations import NO_SITE
from swarm_consensus.views.http.backend import SWARM_TIMEOUT_S
from swarm_consensus.views.http.call import AllowStale, ApiCall, AppliedChange
from swarm_consensus.views.http.operation import operation
from swarm_consensus.views.http.resources.robots import fleet_listing

_Force = Annotated[bool, about('Change it although work uses it; that keeps its coordinates.')]


class LocationInput(InputDocument):
    """A position in m, and the heading in rad at which a robot arrives; null for any."""

    x: Coordinate
    y: Coordinate
    heading: Coordinate | None = None


class LocationDocument(Struct):
    """A named place, in m and rad."""

    name: str
    x: float
    y: float
    heading: float | None
    charger: bool


class LocationPage(Struct):
    """All locations; none if the swarm has no site."""

    items: list[LocationDocument]
    may_be_stale: MayBeStale


@operation('GET', '/locations', 'read_site')
async def list_locations(call: ApiCall, stale: AllowStale = False) -> LocationPage:
    """List the locations."""
    robot = await call.swarm.current(stale)
    # The node learns of changed locations at the end of a step, which this answer follows.
    await fleet_listing(robot)
    found = await robot.ask(
        lambda client: client.site.locations(timeout=SWARM_TIMEOUT_S),
        is_usable=lambda answer: answer.reason == NO_SITE,
    )
    locations = found.locations if found else ()
    items = msgspec.convert(locations, list[LocationDocument], from_attributes=True)
    return LocationPage(items, stale)


@operation('POST', '/locations/{name}', 'change_location:{name}', takes_key=True)
async def add_location(call: ApiCall, name: WorkName, body: LocationInput) -> AppliedChange:
    """Add a location."""
    return await call.apply(
        lambda client: client.controls.add_location, name, (body.x, body.y), heading=body.heading
    )


@operation('POST', '/locations/{name}/move', 'change_location:{name}', takes_key=True)
async def move_location(
    call: ApiCall, name: WorkName, body: LocationInput, force: _Force = False
) -> AppliedChange:
    """Move a location."""
    at = body.x, body.y
    return await call.apply(
        lambda client: client.controls.move_location, name, at, heading=body.heading, force=force
    )


@operation('DELETE', '/locations/{name}', 'change_location:{name}', takes_key=True)
async def remove_location(call: ApiCall, name: WorkName, force: _Force = False) -> AppliedChange:
    """Remove a location."""
    return await call.apply(lambda client: client.controls.remove_location, name, force=force)
