"""The routes and closed areas in a snapshot, and the words for them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.fleet.routes.listing import ClosedArea, RouteListResponse, RouteState

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.routes.client import RouteList


@value
class RightOfWayView:
    """
    One robot's listing of the routes and closed areas.

    :param manual: the robots that are driven by hand, also those without a route.
    :param problem: why the listing may be out of date; '' if it is current.
    :param denied: the rights to change the floor that the station of this view lacks.
    """

    routes: tuple[RouteState, ...] = ()
    areas: tuple[ClosedArea, ...] = ()
    manual: tuple[str, ...] = ()
    problem: str = ''
    denied: tuple[str, ...] = ()

    @property
    def warnings(self) -> list[str]:
        """Return the sentences about what a drawing of the listing cannot show."""
        found = [f'Routes and closed areas may be out of date: {self.problem}'] * bool(self.problem)
        placed = {each.robot for each in self.routes if each.state != 'lost'}
        if unplaced := ', '.join(each for each in self.manual if each not in placed):
            found.append(f'Driven by hand, position unknown: {unplaced}')
        return found


def view_of_listing(found: RouteList | RouteListResponse, robot: str) -> RightOfWayView:
    """Return the view of a robot's answer with the status DECIDED or NO_QUORUM."""
    problem = '' if found.status is Status.DECIDED else f'{robot} has no quorum'
    return RightOfWayView(found.routes, found.areas, found.manual, problem)


def route_words(route: RouteState) -> str:
    """Return what is special about a robot's route; '' while it drives, works or is idle."""
    return {
        'waiting': route.waiting if route.waits_for else 'waits for a route',
        'conflict': f'holds the same floor as {", ".join(route.waits_for)}',
        'lost': 'lost, still holds floor',
        'manual': 'driven by hand',
    }.get(route.state, '')
