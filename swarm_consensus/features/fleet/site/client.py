"""The site in the Python clients: `client.site`."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextvars import copy_context
from typing import TypeVar

from swarm_consensus.core.base.reasons import LOOKUP_FAILED
from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.client.given import checked_text
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Outcome, content
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.features.fleet.site.locations import NAME_SHOWN_MAX, Location, find_location
from swarm_consensus.srv import ListLocations

T = TypeVar('T')


@content('locations')
@value
class SiteLocations(Outcome):
    """
    Locations of the site, as the robot that answered has them.

    :param digest: equal on robots whose sites have the same content.
    """

    status: Status
    reason: str
    locations: tuple[Location, ...] = ()
    digest: str = ''


class SiteMethods(ClientMethods):
    """The named locations of the site."""

    def locations(self, *, timeout: float = 2.0) -> PollingFuture[SiteLocations]:
        """List the locations. The status is REFUSED if the robot has no site."""
        return self._list('', timeout)

    def location(self, name: str, *, timeout: float = 2.0) -> PollingFuture[SiteLocations]:
        """
        Look up one location. An unknown name is REFUSED, and `reason` has the most similar one.

        :raises ValueError: the name is empty.
        """
        if not name:
            raise ValueError('the name of the location is empty')
        return self._list(name, timeout)

    def _list(self, name: str, timeout: float) -> PollingFuture[SiteLocations]:
        return self._connection.ask(
            ListLocations,
            'list_locations',
            ListLocations.Request(name=checked_text(name)),
            convert=_from_response,
            otherwise=lambda why: SiteLocations(Status.UNKNOWN, why),
            timeout=timeout,
            retry=Resend.READ,
        )


def _from_response(response: ListLocations.Response) -> SiteLocations:
    locations = tuple(
        Location(
            name=message.name,
            x=message.x,
            y=message.y,
            heading=message.heading if message.has_heading else None,
            charger=message.charger,
        )
        for message in response.locations
    )
    return SiteLocations(Status(response.status), response.reason, locations, response.digest)


class AsyncioSiteMethods(Twin):
    """`SiteMethods` for asyncio programs."""

    locations = awaited(SiteMethods.locations)
    location = awaited(SiteMethods.location)


def with_locations(
    connection: RobotConnection,
    places: Sequence[object],
    send: Callable[[Sequence[Location]], PollingFuture[T]],
    failed: Callable[[Status, str], T],
    timeout: float,
) -> PollingFuture[T]:
    """
    Send a request, and first read the robot's locations if one of `places` is a name.

    :param failed: builds the result if the locations cannot be read, or a name is unknown.
    """
    names = [checked_text(each) for each in places if isinstance(each, str)]
    if not names:
        return send(())
    lookup = SiteMethods(connection).locations(timeout=timeout)
    # The context holds the name of the requester.
    context = copy_context()

    async def send_after_lookup() -> T:
        found = await lookup
        if not found.status.answered:
            reason = LOOKUP_FAILED.format(name=names[0][:NAME_SHOWN_MAX], reason=found.reason)
            return failed(found.status, reason)
        try:
            for name in names:
                find_location(found.locations, name)
        except ValueError as error:
            return failed(Status.REFUSED, str(error))
        return await context.run(send, found.locations)

    return connection.loop.spawn(send_after_lookup())
