"""Reads a shift: the workers' figures from a robot, and the orders from the record of work."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from datetime import UTC
import time

from swarm_consensus.client import AsyncioSwarmClient
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.tasks.shift.orders import EndedOrder
from swarm_consensus.features.fleet.tasks.shift.protocol.figures import HOURS
from swarm_consensus.features.fleet.tasks.shift.summary import (
    ShiftSummary,
    earliest_start_s,
    summarize_shift,
)
from swarm_consensus.views.history.reader import EventLogError
from swarm_consensus.views.values import SwarmView
from swarm_consensus.views.work_record.documents import HistoryGap, WorkHistory
from swarm_consensus.views.work_record.stream import PeriodTooLongError


@value
class StoredShift:
    """The keys of the workers' figures with their values, and what else a summary needs."""

    items: Sequence[tuple[str, bytes]]
    now_s: float
    robots: Sequence[str]
    locations: Sequence[Location]
    notes: tuple[str, ...] = ()


async def read_figures(
    client: AsyncioSwarmClient, view: SwarmView, timeout: float = 5.0
) -> StoredShift:
    """Read the robot's own copy, which is also there without a quorum."""
    robots = [each.robot for each in view.robots if each.state != 'left']
    items: list[tuple[str, bytes]] = []
    while True:
        after = items[-1][0] if items else ''
        page = await client.range(HOURS, after=after, linearizable=False, timeout=timeout)
        if page.status is not Status.DECIDED:
            failure = f'the figures cannot be read: {page.reason}'
            return StoredShift((), time.time(), robots, (), (failure,))
        items += [(each.key, each.value) for each in page.items]
        if not page.more:
            break
    site = await client.site.locations(timeout=timeout)
    stale = ('the swarm has no quorum, so the newest figures are missing',) * (not view.has_quorum)
    return StoredShift(items, time.time(), robots, site.locations if site else (), stale)


async def shift_summary(
    stored: StoredShift, hours: int, read_history: Callable[[float], Awaitable[WorkHistory]]
) -> ShiftSummary:
    """Summarize the figures, with the orders that `read_history` returns since a time."""
    try:
        history = await read_history(earliest_start_s(stored.now_s, hours))
    except (EventLogError, PeriodTooLongError) as error:
        orders = None
        notes = [
            f'"done" is the count of the workers, which includes orders that failed or were '
            f'cancelled later, since the record of work cannot be read: {error}'
        ]
    else:
        orders = _ended_orders(history)
        notes = [_gap_note(gap) for gap in history.gaps]
    summary = summarize_shift(
        stored.items, stored.now_s, stored.robots, stored.locations, hours, orders
    )
    return replace(summary, notes=(*stored.notes, *summary.notes, *notes))


def _ended_orders(history: WorkHistory) -> list[EndedOrder]:
    return [
        EndedOrder(
            status=row.status.lower(),
            ordered_s=(row.ordered_at or row.ended_at).timestamp(),
            ended_s=row.ended_at.timestamp(),
            robots=row.robots,
        )
        for row in history.items
        if row.kind == 'order' and row.ended_at
    ]


def _gap_note(gap: HistoryGap) -> str:
    limits = ''.join(
        f' {word} {limit.astimezone(UTC):%Y-%m-%d %H:%M} UTC'
        for word, limit in (('from', gap.since), ('until', gap.until))
        if limit
    )
    return f'orders may be missing{limits}: {gap.reason}'
