"""
Reads one robot's stream `work_record` into a table, by time or by log index.

A record never changes, so the stream is read in blocks of offsets, and each block only once.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import msgspec

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.event_log.settings import WORK_RECORD
from swarm_consensus.features.fleet.work_record.entries import AnyEntry, GapEntry, StopEntry
from swarm_consensus.views.history.reader import EventLogReader
from swarm_consensus.views.work_record.table import EntryTable, MergedEntry

BLOCK_RECORDS = 250
# One period has at most this many records; a transport causes seven.
PERIOD_RECORDS_MAX = 120_000
# The note of who has asked follows its change within this time, and usually within these records.
NOTE_DELAY_S = 10.0
NOTE_RECORDS = 50

_ENTRY: msgspec.json.Decoder[AnyEntry] = msgspec.json.Decoder(AnyEntry)


class PeriodTooLongError(ValueError):
    """A period has more records than a reader keeps in memory."""


class StoredEntry(NamedTuple):
    """An entry as one robot has stored it."""

    offset: int
    log_index: int
    generation: int
    time_s: float
    late: bool
    merged: MergedEntry


@dataclass(frozen=True, slots=True)
class StreamSpan:
    """
    One robot's records of a period, with their neighbours.

    :param before: the record before `entries`; None if there is none, or it cannot be read.
    :param after: the first later record that comes from the log; None at the end of the stream.
    :param first: the offset at which the period begins, and `end` the one after it.
    :param start: the oldest offset that the robot keeps, and `kept_since_s` the time of its record.
    """

    entries: list[StoredEntry]
    before: StoredEntry | None
    after: StoredEntry | None
    first: int
    end: int
    start: int
    kept_since_s: float | None


@dataclass(slots=True)
class _Block:
    """The readable records of a block, up to the offset `next`."""

    next: int
    entries: list[StoredEntry] = field(default_factory=list)


class RobotStream:
    """The stream of one boot of a robot, since a new disk reuses offsets. Raises EventLogError."""

    def __init__(self, robot: str, log: EventLogReader, table: EntryTable) -> None:
        self.robot = robot
        self._log = log
        self._table = table
        self._blocks: dict[int, _Block] = {}
        self._loading = asyncio.Lock()
        self._start: int | None = None
        self._end = 0
        # The log indexes of the records that were read, and the highest of them.
        self._indexes: set[int] = set()
        self._newest_index = -1

    async def read_period(self, since_s: float, until_s: float | None) -> list[StreamSpan]:
        """
        Read the records of a period: one span, or several if the robot's clock was wrong.

        :raises PeriodTooLongError: the records are too many.
        """
        kept_since_s = await self._read_limits()
        ranges, end = await self._log.later_ranges(self.robot, WORK_RECORD, since_s)
        if until_s is not None:
            later, _ = await self._log.later_ranges(self.robot, WORK_RECORD, until_s + NOTE_DELAY_S)
            ranges = [part for each in ranges for part in _without(each, later)]
        if not ranges:
            first, end = await self._log.seek(self.robot, WORK_RECORD, since_s)
            ranges = [range(first, first)]
        self._end = max(self._end, end)
        if (count := sum(map(len, ranges))) > PERIOD_RECORDS_MAX:
            raise PeriodTooLongError(
                f'the period has {count} entries, and the limit is {PERIOD_RECORDS_MAX}; '
                'choose a shorter one'
            )
        # Another reader may have raised `_end`; an open period has nothing after it.
        open_end = end if until_s is None else None
        return [
            await self._span(each.start, each.stop, each.stop == open_end, kept_since_s)
            for each in ranges
        ]

    async def _span(
        self, first: int, end: int, is_open: bool, kept_since_s: float | None
    ) -> StreamSpan:
        assert self._start is not None
        entries = await self._range(first, end)
        before = await self._range(first - 1, first)
        later = [] if is_open else await self._range(end, end + BLOCK_RECORDS)
        after = next((x for x in later if not isinstance(x.merged.entry, StopEntry)), None)
        return StreamSpan(
            entries=entries,
            before=before[0] if before else None,
            after=after,
            first=first,
            end=end,
            start=self._start,
            kept_since_s=kept_since_s,
        )

    def has_read(self, index: int) -> bool:
        """Return whether the table has this robot's records of a log index."""
        return index in self._indexes

    async def follow(self, index: int) -> None:
        """Learn the present end of the stream, unless the known part reaches a log index."""
        if self._start is None:
            await self._read_limits()
        elif index > self._newest_index:
            await self._read(new=True)

    async def read_index(self, index: int) -> None:
        """Read the records of a log index and the notes after them, up to the known end."""
        last = (self._end - 1) // BLOCK_RECORDS
        for number in range(await self._first_block_with(index, last), last + 1):
            entries = await self._block(number)
            if sum(each.log_index > index for each in entries) >= NOTE_RECORDS:
                return

    async def _first_block_with(self, index: int, last: int) -> int:
        """Return the first block that reaches an index, or else the last one."""
        low = (self._start or 0) // BLOCK_RECORDS
        high = max(low, last)
        # Most indexes are recent, so the steps back begin small; then they halve the range.
        step = 1
        while low < high:
            number = max(high - step, (low + high) // 2)
            entries = await self._block(number)
            if entries and entries[-1].log_index >= index:
                high = number
            else:
                low = number + 1
            step *= 2
        return low

    async def _read_limits(self) -> float | None:
        """Update the oldest offset and the end, and return the time of the oldest record."""
        page = await self._read()
        self._start = page.records[0].offset if page.records else page.end
        return page.records[0].published_ns / SECOND if page.records else None

    async def _range(self, first: int, end: int) -> list[StoredEntry]:
        first = max(first, self._start or 0)
        end = min(end, self._end)
        found: list[StoredEntry] = []
        if first < end:
            for number in range(first // BLOCK_RECORDS, (end - 1) // BLOCK_RECORDS + 1):
                found += [each for each in await self._block(number) if first <= each.offset < end]
        return found

    async def _block(self, number: int) -> list[StoredEntry]:
        block = self._blocks.setdefault(number, _Block(number * BLOCK_RECORDS))
        limit = (number + 1) * BLOCK_RECORDS
        while block.next < min(limit, self._end):
            async with self._loading:
                if block.next >= min(limit, self._end):
                    break
                page = await self._read(offset=block.next, count_max=limit - block.next)
                if page.next <= block.next:
                    break
                self._store(block, [each for each in page.records if each.offset < limit])
                block.next = min(page.next, limit)
        return block.entries

    def _store(self, block: _Block, records: list[Any]) -> None:
        for record in records:
            try:
                entry = _ENTRY.decode(record.data)
            except msgspec.DecodeError:
                # Its missing offset is reported as a gap, like that of a damaged record.
                continue
            time_s = record.published_ns / SECOND
            merged = self._table.add(self.robot, time_s, entry)
            block.entries.append(
                StoredEntry(
                    record.offset, entry.index, entry.generation, time_s, entry.late, merged
                )
            )
            if not isinstance(entry, StopEntry | GapEntry):
                self._indexes.add(entry.index)
                self._newest_index = max(self._newest_index, entry.index)

    async def _read(self, count_max: int = 1, **begin: Any) -> Any:
        page = await self._log.read(self.robot, WORK_RECORD, count_max=count_max, **begin)
        self._end = max(self._end, page.end)
        return page


def _without(offsets: range, others: list[range]) -> Iterator[range]:
    """Yield the parts of a range that are in none of some sorted ranges."""
    first = offsets.start
    for other in (*others, range(offsets.stop, offsets.stop)):
        if part := range(first, min(other.start, offsets.stop)):
            yield part
        first = max(first, other.stop)
