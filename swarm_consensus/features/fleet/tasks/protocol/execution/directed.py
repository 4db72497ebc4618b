"""The worker's side of a directive: where the robot drives for it, and how far it has come."""

from __future__ import annotations

from functools import partial
import heapq
import math
from typing import TYPE_CHECKING

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.charging.protocol.charging import Charging
from swarm_consensus.features.fleet.charging.protocol.errand import Errand, ErrandKind
from swarm_consensus.features.fleet.charging.protocol.status import ASKS_TEXT
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.tasks.protocol.control_values import OrderState
from swarm_consensus.features.fleet.tasks.protocol.directive import (
    Directive,
    DirectiveKind,
    DirectiveProgress,
)
from swarm_consensus.features.fleet.tasks.protocol.operator_controls import location_at

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.site.site import Site

# The pause after a drive that has failed.
RETRY_NS = 5 * SECOND
# A robot that has arrived drives again if it is further away than this, as after a charge.
LEFT_M = 1.0
# The path is computed to this many of the nearest parking spots.
SPOTS_COMPARED = 8


class DirectedDrive:
    """
    Follows the directives of one robot.

    :param driver_parks: whether the driver parks an idle robot, as it does with right of way.
    """

    def __init__(self, site: Site | None = None, *, driver_parks: bool = False) -> None:
        self.directive = Directive()
        self._site = site
        self._driver_parks = driver_parks
        self._target: Location | None = None
        # Where the drive to the target has ended; None until then.
        self._arrived_at: Point | None = None
        # Why the last drive has failed, when the next may begin, and the spots that were tried.
        self._failure = ''
        self._retry_ns = 0
        self._tried: set[Point] = set()

    def direct(self, directive: Directive) -> None:
        """Take the newest directive."""
        if directive == self.directive:
            return
        self.directive = directive
        self._target = None
        self._arrived_at = None
        self._failure = ''
        self._retry_ns = 0
        self._tried.clear()
        if directive.kind in (DirectiveKind.GO_TO, DirectiveKind.WAIT_AT):
            self._target = location_at('directive', directive.place)

    @property
    def stays(self) -> bool:
        """Whether the driver must not park the robot."""
        return self._target is not None and not self._failure

    def errand(self, now_ns: int, here: Point) -> Errand | None:
        """Return the drive that is due, if any."""
        if self._arrived_at is not None and math.dist(here, self._arrived_at) > LEFT_M:
            self._arrived_at = None
        if self._arrived_at is not None or now_ns < self._retry_ns:
            return None
        if self._target is None and self.directive.kind.parks and not self._driver_parks:
            self._target = self._nearest_spot(here)
            if self._target is None:
                self._tried.clear()
                self._fail(now_ns, 'it reaches no parking spot')
        return None if self._target is None else Errand(ErrandKind.DIRECTED, self._target)

    def ended(self, now_ns: int, here: Point | None, failure: str) -> None:
        """Record the end of the drive; `failure` is '' for a success."""
        if failure:
            self._fail(now_ns, failure)
        else:
            self._failure = ''
            self._arrived_at = here

    def progress(self, charging: Charging | None) -> DirectiveProgress:
        """Return how far the robot has followed an order."""
        kind = self.directive.kind
        if kind is DirectiveKind.CHARGE:
            return _charge_progress(charging)
        if charging is not None and kind is DirectiveKind.PARK_ALL and charging.at_charger:
            return DirectiveProgress(OrderState.ARRIVED, 'it stays on its charger')
        if failure := self._failure or (charging.visit.stuck if charging else ''):
            return DirectiveProgress(OrderState.FAILED, failure)
        if kind.parks and self._driver_parks:
            return DirectiveProgress(OrderState.UNDER_WAY, 'right of way parks it')
        place = 'a parking spot' if kind.parks else self.directive.place.title
        if self._arrived_at is None:
            return DirectiveProgress(OrderState.UNDER_WAY, f'it drives to {place}')
        return DirectiveProgress(OrderState.ARRIVED, f'it is at {place}')

    def _fail(self, now_ns: int, failure: str) -> None:
        self._failure = failure
        self._retry_ns = now_ns + RETRY_NS
        if self._target is not None and self.directive.kind.parks:
            self._tried.add(self._target.point)
            self._target = None

    def _nearest_spot(self, here: Point) -> Location | None:
        if self._site is None:
            return None
        roadmap = self._site.roadmap
        parking = self._site.parking
        for spots in (parking.clear_spots, parking.spots):
            points = [x for x in map(parking.roadmap.point, spots) if x not in self._tried]
            near = heapq.nsmallest(SPOTS_COMPARED, points, key=partial(math.dist, here))
            way_m, best = min(
                ((roadmap.distance(here, x), x) for x in near), default=(math.inf, here)
            )
            if math.isfinite(way_m):
                return Location('parking', *best)
        return None


def _charge_progress(charging: Charging | None) -> DirectiveProgress:
    if charging is None:
        return DirectiveProgress(OrderState.FAILED, 'it has no charger, or ignores its battery')
    if charging.level is None:
        return DirectiveProgress(OrderState.FAILED, 'the level of its battery is unknown')
    if charging.is_nearly_full:
        return DirectiveProgress(OrderState.ARRIVED, 'it is charged')
    if charging.stranded:
        return DirectiveProgress(OrderState.FAILED, charging.stranded)
    status = charging.status
    return DirectiveProgress(OrderState.UNDER_WAY, status.text if status else ASKS_TEXT)
