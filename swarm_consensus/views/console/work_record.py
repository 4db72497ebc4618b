"""The record of work for the panels and the HTTP API."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
import math
from typing import Protocol

from swarm_consensus.views.console.scene import SimulationScene
from swarm_consensus.views.history.reader import EventLogReader
from swarm_consensus.views.values import SwarmView
from swarm_consensus.views.work_record.documents import HistoryRow, OrderTotals, WorkHistory
from swarm_consensus.views.work_record.reader import WorkRecordReader


class _Observer(Protocol):
    """Implemented and documented by `PanelContext`."""

    scene: SimulationScene | None
    last_view: SwarmView | None

    async def look(self) -> SwarmView: ...


class ServedWorkRecord:
    """Reads the record from the robots. An in-process simulation gives only its ended orders."""

    def __init__(self, context: _Observer, log: EventLogReader) -> None:
        self._context = context
        self._reader = WorkRecordReader(log)

    async def history(self, since_s: float, until_s: float | None = None) -> WorkHistory:
        """Return the rows of a period."""
        if (scene := self._context.scene) is None:
            return await self._reader.history(await self._context.look(), since_s, until_s)
        end_s = math.inf if until_s is None else until_s
        rows = [x for x in reversed(scene.ended_orders) if since_s <= x.time.timestamp() < end_s]
        totals = OrderTotals.of(rows)
        return WorkHistory(items=rows, totals=totals, gaps=[], kept_since=None, read_from=[])

    async def times(self, indexes: Sequence[int]) -> list[datetime | None]:
        """Return when some log indexes were applied."""
        return await self._reader.times(await self._recent_view(), indexes)

    async def orders(self, changes: Sequence[tuple[str, int]]) -> list[HistoryRow | None]:
        """Return the rows of some tasks."""
        if self._context.scene is not None:
            return [None] * len(changes)
        return await self._reader.orders(await self._recent_view(), changes)

    async def _recent_view(self) -> SwarmView:
        # The caller has just used a snapshot to find these changes.
        return self._context.last_view or await self._context.look()
