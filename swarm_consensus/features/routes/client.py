"""Right of way in the Python clients: `client.routes`."""

from __future__ import annotations

from dataclasses import dataclass
import math
from typing import Any

from swarm_consensus.core.client.answers import Answer, Outcome
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.given import carried
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.polling_future import PollingFuture
from swarm_consensus.core.client.twins import Twin, awaited
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.features.routes.listing import ClosedArea, RouteState
from swarm_consensus.srv import ClearRobot, CloseArea, ListRoutes


@dataclass(frozen=True, slots=True)
class RouteList(Answer):
    """Routes and closed areas at a log index. With the status NO_QUORUM they may be out of date."""

    status: Status
    reason: str
    index: int = 0
    routes: tuple[RouteState, ...] = ()
    areas: tuple[ClosedArea, ...] = ()


@dataclass(frozen=True, slots=True)
class FloorOutcome(Outcome):
    """Result of `close`, `reopen` and `clear`."""

    status: Status
    reason: str


class RouteMethods(ClientMethods):
    """The routes of the robots, and the floor that is closed to them."""

    def list(self, *, timeout: float = 2.0) -> PollingFuture[RouteList]:
        """List the routes and closed areas. The status is REFUSED without right of way."""
        return self._connection.ask(
            ListRoutes,
            'list_routes',
            ListRoutes.Request(),
            convert=lambda response: from_message(RouteList, response),
            otherwise=lambda why: RouteList(Status.UNKNOWN, why),
            timeout=timeout,
            retry=Resend.READ,
            optional=True,
        )

    def close(
        self,
        area: str,
        place: str | tuple[float, float, float, float],
        *,
        radius: float = 1.0,
        why: str = '',
        timeout: float = 2.0,
        request_id: str = '',
    ) -> PollingFuture[FloorOutcome]:
        """
        Close an area to new routes. Robots may still drive on floor that they already hold.

        :param area: a name for it, which no other closed area has.
        :param place: a location, or x, y, x, y of two opposite corners in metres.
        :param radius: from the location to each side of the square, m.
        :raises ValueError: `place` is neither a name nor four finite numbers.
        """
        request = CloseArea.Request(area=carried(area), radius=float(radius), why=carried(why))
        if isinstance(place, str) and place:
            request.location = carried(place)
        elif len(place) == 4 and all(math.isfinite(float(each)) for each in place):
            request.corners = [float(each) for each in place]
        else:
            raise ValueError('the place must be a location, or x, y, x, y of two corners')
        return self._change(CloseArea, 'close_area', request, timeout, request_id)

    def reopen(
        self, area: str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[FloorOutcome]:
        """Reopen a closed area."""
        request = CloseArea.Request(area=carried(area), reopen=True)
        return self._change(CloseArea, 'close_area', request, timeout, request_id)

    def clear(
        self, robot: str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[FloorOutcome]:
        """
        Free the floor of a lost robot; this is refused for a robot that still reports.

        Other robots will drive there, so a person must first confirm that the robot is gone.
        """
        request = ClearRobot.Request(robot=carried(robot))
        return self._change(ClearRobot, 'clear_robot', request, timeout, request_id)

    def _change(
        self, kind: Any, name: str, request: Any, timeout: float, request_id: str
    ) -> PollingFuture[FloorOutcome]:
        request.request_id = self._connection.request_id(request_id)
        return self._connection.ask(
            kind,
            name,
            request,
            convert=lambda response: from_message(FloorOutcome, response),
            otherwise=lambda why: FloorOutcome(Status.UNKNOWN, f'{why}; it may yet be done'),
            timeout=timeout,
            retry=Resend.ANY_ROBOT,
        )


class AsyncioRouteMethods(Twin):
    """`RouteMethods` for asyncio programs."""

    list = awaited(RouteMethods.list)
    close = awaited(RouteMethods.close)
    reopen = awaited(RouteMethods.reopen)
    clear = awaited(RouteMethods.clear)
