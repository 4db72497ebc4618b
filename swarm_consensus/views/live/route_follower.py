"""Polls the routes and closed areas of a swarm that has a site."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
import math
import time

from swarm_consensus.client import Status, SwarmClient, SwarmClientError
from swarm_consensus.core.base.reasons import INACTIVE, LACKS_RIGHT, match_reason
from swarm_consensus.features.admin.stations.status_values import LACKED_RIGHTS
from swarm_consensus.views.right_of_way import RightOfWayView, view_of_listing

ANSWER_S = 5.0
# Shortest and longest pause between reads.
POLL_S = 1.0
POLL_MAX_S = 3.0
# The pause grows with the listing, in which a point has 16 bytes.
POLL_PER_POINT_S = 0.001
# Pause while right of way is not in force.
REFUSED_S = 10.0
OLD_S = 5.0
CHANGES = ('close_area', 'clear_robot')


class RouteFollower:
    """Keeps the newest listing. Any thread may call `view`, and only the node's thread the rest."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._due_s = -math.inf
        # The listing, and when it was requested.
        self._last: tuple[RightOfWayView, float] | None = None
        self._denied: tuple[str, ...] = ()

    def view(self) -> RightOfWayView | None:
        """Return the listing, or None without right of way."""
        if (last := self._last) is None:
            return None
        found, asked_s = last
        age_s = self._clock() - asked_s
        problem = f'the last listing is {age_s:.0f} s old' if age_s > OLD_S else ''
        return replace(found, problem=found.problem or problem, denied=self._denied)

    def on_station(self, values: Mapping[str, str]) -> None:
        """Take the diagnostic values of the station through which the robots are reached."""
        lacked = values.get(LACKED_RIGHTS, '').split()
        self._denied = tuple(each for each in CHANGES if each in lacked)

    def start_read(self, has_site: bool | None) -> bool:
        """Return whether a read is due; the caller must then run `read`."""
        if has_site is False:
            self._last = None
        if due := bool(has_site or self._last) and self._clock() >= self._due_s:
            self._due_s = math.inf
        return due

    async def read(self, client: SwarmClient, robot: str) -> None:
        """Ask a robot. Without an answer, the last listing stays and ages."""
        asked_s = self._clock()
        pause_s = POLL_S
        try:
            found = await client.routes.list(timeout=ANSWER_S)
        except SwarmClientError:
            found = None
        self._due_s = self._clock() + pause_s
        if found is None or found.status is Status.UNKNOWN or found.reason == INACTIVE:
            return
        if found.status is Status.REFUSED:
            # A missing right must not look like a floor without closed areas.
            hidden = RightOfWayView(problem=found.reason), asked_s
            self._last = hidden if match_reason(LACKS_RIGHT, found.reason) else None
            pause_s = REFUSED_S
        else:
            self._last = view_of_listing(found, robot), asked_s
            points = sum(len(each.x) for each in found.routes)
            pause_s = min(POLL_MAX_S, max(POLL_S, POLL_PER_POINT_S * points))
        self._due_s = self._clock() + pause_s
