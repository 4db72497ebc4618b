"""Pagination over all missions that tolerates concurrent additions and deletions."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.fleet.missions.client.values import MissionList, MissionReport

# Number of positions to go back when deletions have shifted the list.
STEP_BACK = 100


class MissionPages:
    """
    Paginated reader of a robot's missions.

    Pages are addressed by position, and positions shift. Each page therefore starts at or before
    the last mission of the previous page.

    :param ask: reads a page, given the 1-based position of its first mission.
    """

    def __init__(self, ask: Callable[[int], Awaitable[MissionList]]) -> None:
        self._ask = ask
        self._place = 0

    async def read(self, after: str) -> tuple[Sequence[MissionReport], bool] | None:
        """
        Return the next missions and whether more follow, or None if the read failed.

        :param after: name of the last mission read; '' starts from the beginning.
        """
        if not after:
            self._place = 0
        while True:
            page = await self._ask(self._place + 1)
            if page.status is not Status.DECIDED:
                return None
            first = page.missions[0].mission if page.missions else ''
            if self._place and (not first or first > after):
                self._place = max(0, self._place - STEP_BACK)
                continue
            new = [report for report in page.missions if report.mission > after]
            self._place += max(0, len(page.missions) - 1)
            if new or not page.more:
                return new, page.more
