"""Reads periods and single orders from as many robots as it takes."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterable, Sequence
from dataclasses import dataclass, field
from datetime import datetime
import math
import time
from typing import TypeVar

from swarm_consensus.features.fleet.missions.protocol.events import MissionStatus
from swarm_consensus.features.fleet.work_record.entries import (
    MissionStatusEntry,
    OrderEntry,
    StopEntry,
)
from swarm_consensus.views.history.reader import EventLogError, EventLogReader, StreamRefusedError
from swarm_consensus.views.text import NO_ROBOT
from swarm_consensus.views.values import RobotRow, SwarmView
from swarm_consensus.views.work_record.documents import HistoryRow, OrderTotals, WorkHistory
from swarm_consensus.views.work_record.gaps import common_gaps, holes_of, restore_gaps
from swarm_consensus.views.work_record.stream import PERIOD_RECORDS_MAX, RobotStream, StreamSpan
from swarm_consensus.views.work_record.table import EntryTable, MergedEntry, utc

T = TypeVar('T')

# A period is read from this many robots, so that one wrong clock does not matter. While it has gaps
# or late entries, more are read, up to the maximum.
ROBOTS_MIN = 3
ROBOTS_MAX = 7
# A lookup only adds times to an answer, so it may delay that answer by at most this much.
LOOKUP_S = 2.0
# After a failure, lookups skip the robot for this time.
RETRY_S = 10.0
# A robot logs each refusal, so lookups then skip it for longer, or until it restarts.
REFUSED_RETRY_S = 600.0
# Long loops let other requests, such as a stop, run after this many items.
_SLICE_ITEMS = 1_000
_CLOSED = frozenset(status.name for status in MissionStatus if status.closed)


@dataclass(slots=True)
class _Cache:
    """All that was read; it is replaced as a whole once it is too large."""

    table: EntryTable = field(default_factory=EntryTable)
    # By robot, with the number of its boot.
    streams: dict[str, tuple[int, RobotStream]] = field(default_factory=dict)


class WorkRecordReader:
    """Reader for use in one event loop. `view` says which robots there are."""

    def __init__(self, log: EventLogReader) -> None:
        self._log = log
        self._cache = _Cache()
        # By robot: the boot in which a lookup has failed, and when to try again.
        self._retries: dict[str, tuple[int, float]] = {}

    async def history(
        self, view: SwarmView, since_s: float, until_s: float | None = None
    ) -> WorkHistory:
        """
        Return all rows from `since_s` to before `until_s`.

        :raises EventLogError: no robot has given its record.
        :raises PeriodTooLongError: the period has too many entries.
        """
        cache = self._bounded_cache()
        unread = _sources(view)
        spans: dict[RobotStream, list[StreamSpan]] = {}
        holes = []
        problems: list[str] = []
        entries: dict[MergedEntry, None] = {}
        while unread and len(spans) < ROBOTS_MAX:
            count = max(1, ROBOTS_MIN - len(spans))
            robots = unread[:count]
            del unread[:count]
            streams = [self._stream(cache, row) for row in robots]
            reads = (_read_period(each, since_s, until_s, problems) for each in streams)
            for row, stream, found in zip(
                robots, streams, await asyncio.gather(*reads), strict=True
            ):
                if found:
                    spans[stream] = found
                    holes.append([x for s in found for x in holes_of(s, is_current=row.has_quorum)])
                    entries |= dict.fromkeys(x.merged for span in found for x in span.entries)
            await _read_related(cache.table, list(spans), entries, problems)
            if len(spans) >= ROBOTS_MIN and not common_gaps(holes) and not _any_late(entries):
                break
        if not spans:
            raise EventLogError('; '.join(problems[:ROBOTS_MIN]) or NO_ROBOT)
        rows = await _rows(cache.table, entries, since_s, math.inf if until_s is None else until_s)
        every = [span for found in spans.values() for span in found]
        kept_since_s = [x.kept_since_s for x in every if x.kept_since_s is not None]
        return WorkHistory(
            items=rows,
            totals=OrderTotals.of(rows),
            gaps=[*common_gaps(holes), *restore_gaps(every)],
            kept_since=utc(min(kept_since_s)) if kept_since_s else None,
            read_from=[stream.robot for stream in spans],
        )

    async def times(self, view: SwarmView, indexes: Sequence[int]) -> list[datetime | None]:
        """Return when some log indexes were applied; None where no robot is known to be in time."""
        table = await self._look_up(view, indexes, with_earlier=False)
        found = [next((x for x in table.at(index) if not x.is_late), None) for index in indexes]
        return [None if merged is None else utc(merged.time_s) for merged in found]

    async def orders(
        self, view: SwarmView, changes: Sequence[tuple[str, int]]
    ) -> list[HistoryRow | None]:
        """Return the rows of tasks, given the name and `index` of each; None if not on record."""
        table = await self._look_up(view, [index for _, index in changes], with_earlier=True)
        found = [table.order_at(index, name) for name, index in changes]
        return [None if merged is None else table.row(merged) for merged in found]

    async def _look_up(
        self, view: SwarmView, indexes: Sequence[int], *, with_earlier: bool
    ) -> EntryTable:
        """Read some log indexes, from one robot after the other until each has a time."""
        cache = self._bounded_cache()
        table = cache.table
        deadline_s = asyncio.get_running_loop().time() + LOOKUP_S
        for row in _sources(view)[:ROBOTS_MAX]:
            incarnation, retry_s = self._retries.get(row.robot, (0, 0.0))
            if incarnation == row.incarnation and time.monotonic() < retry_s:
                continue
            stream = self._stream(cache, row)
            try:
                async with asyncio.timeout_at(deadline_s):
                    is_complete = await _read_missing(table, stream, indexes, with_earlier)
            except (EventLogError, TimeoutError) as error:
                # The times stay unknown; a read of a period reports the reason.
                wait_s = REFUSED_RETRY_S if isinstance(error, StreamRefusedError) else RETRY_S
                self._retries[row.robot] = row.incarnation, time.monotonic() + wait_s
                is_complete = isinstance(error, TimeoutError)
            if is_complete:
                break
        return table

    def _bounded_cache(self) -> _Cache:
        if len(self._cache.table) > PERIOD_RECORDS_MAX:
            self._cache = _Cache()
        return self._cache

    def _stream(self, cache: _Cache, row: RobotRow) -> RobotStream:
        incarnation, stream = cache.streams.get(row.robot, (0, None))
        if stream is None or incarnation != row.incarnation:
            stream = RobotStream(row.robot, self._log, cache.table)
            cache.streams[row.robot] = row.incarnation, stream
        return stream


def _sources(view: SwarmView) -> list[RobotRow]:
    """Return the robots to read; the leader is first, since it applies each change first."""
    heard = [row for row in view.robots if row.heard]
    return sorted(heard, key=lambda row: (not row.has_quorum, row.robot != view.to_ask))


async def _read_period(
    stream: RobotStream, since_s: float, until_s: float | None, problems: list[str]
) -> list[StreamSpan]:
    try:
        return await stream.read_period(since_s, until_s)
    except EventLogError as error:
        problems.append(f'{stream.robot}: {error}')
        return []


async def _read_missing(
    table: EntryTable, stream: RobotStream, indexes: Sequence[int], with_earlier: bool
) -> bool:
    """Read the indexes that have no time yet, and return whether all have one now."""
    is_complete = True
    has_followed = False
    async for index in _related(table, indexes, with_earlier=with_earlier):
        if not _has_time(table, index):
            # The newest index comes first.
            if not has_followed:
                await stream.follow(index)
                has_followed = True
            await stream.read_index(index)
            is_complete &= _has_time(table, index)
    return is_complete


async def _read_related(
    table: EntryTable,
    streams: list[RobotStream],
    entries: Iterable[MergedEntry],
    problems: list[str],
) -> None:
    """
    Read each robot's time of some entries, and the earlier changes of their orders.

    A robot that was late or has a wrong clock has an entry in another period than the others.
    """
    indexes = [each.entry.index for each in entries if not isinstance(each.entry, StopEntry)]
    async for index in _related(table, indexes, with_earlier=True):
        for stream in tuple(streams):
            if not stream.has_read(index):
                try:
                    await stream.read_index(index)
                except EventLogError as error:
                    problems.append(f'{stream.robot}: {error}')
                    streams.remove(stream)


async def _related(
    table: EntryTable, indexes: Iterable[int], *, with_earlier: bool
) -> AsyncIterator[int]:
    """Yield each index once; the caller reads it, and so reveals the earlier ones of its orders."""
    pending = sorted(set(indexes))
    seen = set(pending)
    count = 0
    while pending:
        index = pending.pop()
        yield index
        count += 1
        if count % _SLICE_ITEMS == 0:
            await asyncio.sleep(0)
        for merged in table.at(index) if with_earlier else ():
            if isinstance(merged.entry, OrderEntry):
                earlier = {merged.entry.added, merged.entry.previous or index} - seen
                seen |= earlier
                pending += earlier


def _has_time(table: EntryTable, index: int) -> bool:
    return any(not merged.is_late for merged in table.at(index))


def _any_late(entries: Iterable[MergedEntry]) -> bool:
    return any(each.is_late and each.is_change for each in entries)


async def _rows(
    table: EntryTable, entries: Iterable[MergedEntry], since_s: float, until_s: float
) -> list[HistoryRow]:
    """Return a row for each event of a period, and for the last change of each order in it."""
    listed: dict[object, MergedEntry] = {}
    mission_statuses: dict[str, str] = {}
    async for merged in _in_slices(sorted(entries, key=lambda each: each.entry.index)):
        entry = merged.entry
        if not since_s <= merged.time_s < until_s:
            continue
        if isinstance(entry, MissionStatusEntry):
            # A change of the awaited signals leaves the status as it was.
            if mission_statuses.get(entry.name) == entry.status and entry.status not in _CLOSED:
                continue
            mission_statuses[entry.name] = entry.status
        listed[(entry.name, entry.added) if isinstance(entry, OrderEntry) else merged] = merged
    rows = [row async for merged in _in_slices(listed.values()) if (row := table.row(merged))]
    rows.sort(key=lambda row: row.position, reverse=True)
    return rows


async def _in_slices(items: Iterable[T]) -> AsyncIterator[T]:
    for count, item in enumerate(items, 1):
        yield item
        if count % _SLICE_ITEMS == 0:
            await asyncio.sleep(0)
