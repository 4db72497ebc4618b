"""The record of work for the panels and the HTTP API."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
import math
from typing import TYPE_CHECKING

from swarm_consensus.views.console.event_log import event_log_reader
from swarm_consensus.views.work_record.documents import HistoryRow, OrderTotals, WorkHistory
from swarm_consensus.views.work_record.reader import WorkRecordReader

if TYPE_CHECKING:
    from swarm_consensus.views.console.panel import PanelContext
    from swarm_consensus.views.values import SwarmView


class ServedWorkRecord:
    """The methods of `WorkRecordReader`. The in-process simulation has only the ends of orders."""

    def __init__(self, context: PanelContext) -> None:
        self._context = context
        self._reader = WorkRecordReader(event_log_reader(context))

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
        if self._context.in_process:
            return [None] * len(changes)
        return await self._reader.orders(await self._recent_view(), changes)

    async def _recent_view(self) -> SwarmView:
        # The caller has just used a snapshot to find these changes.
        return self._context.last_view or await self._context.look()
