"""Polls a robot for events. All callers that have the same last event share one poll."""

from __future__ import annotations

import asyncio
import time

from swarm_consensus.features.fleet.dispatch.documents import EventPage
from swarm_consensus.features.fleet.dispatch.messages import PAGE_ITEMS_MAX
from swarm_consensus.views.http.backend import SwarmBackend

POLL_S = 0.2


class EventPolls:
    """The polls under way, by the id after which they read."""

    def __init__(self, swarm: SwarmBackend) -> None:
        self._swarm = swarm
        self._polls: dict[str, asyncio.Task[EventPage]] = {}

    async def after(self, event_id: str) -> EventPage:
        """Return the page of the next poll, which may be empty; raise ProblemError if it fails."""
        if event_id not in self._polls:
            self._polls[event_id] = asyncio.create_task(self._poll(event_id))
        return await asyncio.shield(self._polls[event_id])

    async def _poll(self, event_id: str) -> EventPage:
        try:
            # Polls at the same instant reach the same event, so their callers share the next one.
            await asyncio.sleep(POLL_S - time.monotonic() % POLL_S)
            return await self._swarm.page(EventPage, after=event_id, count_max=PAGE_ITEMS_MAX)
        finally:
            del self._polls[event_id]
