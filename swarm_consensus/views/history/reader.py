"""
Bounded, cached reads of the robots' built-in streams (docs/event-log.md).

A record never changes once it is written, so records are cached in blocks by offset. Only streams
whose content is public (docs/roles.md) can be read, because the dashboard shows it without a token.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
import time
from typing import Any

from swarm_consensus.core.base.reasons import UNKNOWN_STREAM, match_reason
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.event_log.protocol.records import Reason

PUBLIC_STREAMS = frozenset(
    {'decisions', 'evidence', 'members', 'mission_steps', 'missions', 'objects', 'positions'}
    | {'stops', 'tasks', 'work_record'}
)
BLOCK_RECORDS = 100
# Limits the size of the cached records as they are stored; decoded, they take several times more.
CACHE_BYTES_MAX = 8 << 20
# Time for which the first record of a stream is cached. Retention or a new disk changes it.
START_S = 30.0
# A robot writes a record up to about 2 s after the event, and seeks by the time of writing.
WRITE_DELAY_S = 3.0
# Number of records that `around` reads beyond that.
FOLLOWING = 10
ANSWER_S = 3.0

# Reads a page: `read(robot, stream, **arguments)`, with the arguments of the client's `log.read`.
ReadPage = Callable[..., Awaitable[Any]]


class EventLogError(Exception):
    """A stream cannot be read; the message gives the reason."""


class StreamRefusedError(EventLogError):
    """The robot lacks the stream, or this station the right to read it; a retry does not help."""


@value
class LoggedRecord:
    """
    A decoded record.

    :param time_s: when the robot learned of it, in s since 1970. This is the robot's wall clock,
        also with simulated time.
    :param value: a JSON value or a ROS message.
    """

    offset: int
    time_s: float
    value: Any


@value
class RecordSpan:
    """
    Consecutive records of a stream, oldest first.

    :param first: offset at which the span begins; older records exist if it is above `start`.
    :param end: offset after the span.
    :param start: offset of the oldest retained record; above 0 if older ones have expired.
    :param begins_s: time of that record; None if the stream is empty.
    :param damaged: number of records in the span that are damaged or cannot be decoded.
    """

    records: tuple[LoggedRecord, ...]
    first: int
    end: int
    start: int
    begins_s: float | None
    damaged: int = 0


@dataclass(frozen=True, slots=True)
class _Block:
    """The records from a multiple of `BLOCK_RECORDS` up to `end`."""

    end: int
    records: tuple[LoggedRecord, ...] = ()
    damaged: tuple[int, ...] = ()
    size_bytes: int = 0


@dataclass(frozen=True, slots=True)
class _Start:
    """The oldest record of a stream; `read_s` is on the monotonic clock."""

    offset: int
    time_s: float | None
    read_s: float


class EventLogReader:
    """
    Reader for use in one event loop. All methods raise `EventLogError`.

    :param read: reads one page; raises `EventLogError` if the robot cannot be asked.
    """

    def __init__(self, read: ReadPage) -> None:
        self._read = read
        self._starts: dict[tuple[str, str], _Start] = {}
        self._blocks: OrderedDict[tuple[str, str, float | None, int], _Block] = OrderedDict()
        self._size_bytes = 0

    async def read(self, robot: str, stream: str, **arguments: Any) -> Any:
        """Return an uncached `LogPage`; the arguments are those of the client's `log.read`."""
        if stream not in PUBLIC_STREAMS:
            raise EventLogError(f"the stream '{stream}' is not public")
        page = await self._read(robot, stream, timeout=ANSWER_S, **arguments)
        if match_reason(UNKNOWN_STREAM, page.reason):
            # The robot's own words list all of its streams, including the private ones.
            raise StreamRefusedError('the robot does not keep this stream (`event_streams: false`)')
        if page.status is Status.REFUSED:
            raise StreamRefusedError(page.reason)
        if not page.status.answered:
            raise EventLogError(page.reason)
        return page

    async def before(
        self,
        robot: str,
        stream: str,
        *,
        time_s: float | None = None,
        offset: int | None = None,
        count: int = BLOCK_RECORDS,
    ) -> RecordSpan:
        """Return the last `count` records before an offset, a time of writing, or else the end."""
        start = await self._start(robot, stream)
        if offset is None:
            offset, _ = await self.seek(robot, stream, time_s)
        return await self._span(robot, stream, start, offset - count, offset)

    async def newest_with_key(self, robot: str, stream: str, key: str) -> LoggedRecord | None:
        """Return the newest recent record with a key; None if there is none, or it is invalid."""
        page = await self.read(robot, stream, key=key, count_max=1)
        return next(iter(_extended(_Block(0), page, page.end).records), None)

    async def around(self, robot: str, stream: str, time_s: float, count: int) -> RecordSpan:
        """Return about `count` records up to a time, and a few that follow it."""
        start = await self._start(robot, stream)
        middle, end = await self.seek(robot, stream, time_s + WRITE_DELAY_S)
        return await self._span(robot, stream, start, middle - count, min(middle + FOLLOWING, end))

    async def oldest(self, robot: str, stream: str) -> tuple[int, float | None]:
        """Return the offset and time of the oldest record; the time is None if there is none."""
        start = await self._start(robot, stream)
        return start.offset, start.time_s

    async def later_ranges(self, robot: str, stream: str, time_s: float) -> tuple[list[range], int]:
        """
        Return the ranges of offsets that were written at or after a time, and the end.

        There are several if the robot's clock was wrong.
        """
        time_s = max(time_s, 0.0)
        limits: list[int] = []
        page = await self.read(robot, stream, count_max=1, since=time_s)
        while page.records:
            limits.append(page.records[0].offset)
            page = await self.read(robot, stream, count_max=1, offset=limits[-1], crossing=time_s)
        return list(map(range, limits[::2], [*limits[1::2], page.end])), page.end

    async def seek(self, robot: str, stream: str, time_s: float | None) -> tuple[int, int]:
        """Return the offset at which the stream passes a time of writing, and the end."""
        if time_s is None:
            end = (await self.read(robot, stream, count_max=1, new=True)).end
            return end, end
        ranges, end = await self.later_ranges(robot, stream, time_s)
        offsets = [each.start for each in ranges]
        if not ranges or ranges[-1].stop < end:
            offsets.append(end)
        if len(offsets) == 1:
            return offsets[0], end
        # A wrong clock passes the time too, but with a leap.
        leaps = [(await self._leap_s(robot, stream, each, time_s), each) for each in offsets]
        return min(leaps)[1], end

    async def _leap_s(self, robot: str, stream: str, offset: int, time_s: float) -> float:
        """Return how far the records on both sides of an offset are from a time, in sum."""
        page = await self.read(robot, stream, count_max=2, offset=max(0, offset - 1))
        sides = [each for each in page.records if each.offset <= offset]
        return float(sum(abs(each.time_ns * 1e-9 - time_s) for each in sides))

    async def _start(self, robot: str, stream: str) -> _Start:
        start, now_s = self._starts.get((robot, stream)), time.monotonic()
        if start is None or start.time_s is None or now_s - start.read_s > START_S:
            page = await self.read(robot, stream, count_max=1)
            start = _Start(page.end, None, now_s)
            if page.records:
                start = _Start(page.records[0].offset, page.records[0].published_ns * 1e-9, now_s)
            self._starts[robot, stream] = start
        return start

    async def _span(
        self, robot: str, stream: str, start: _Start, first: int, end: int
    ) -> RecordSpan:
        first, end = max(first, start.offset), max(end, start.offset)
        records: list[LoggedRecord] = []
        damaged = 0
        if first < end:
            for base in range(first - first % BLOCK_RECORDS, end, BLOCK_RECORDS):
                block = await self._block(robot, stream, start, base, end)
                records += [each for each in block.records if first <= each.offset < end]
                damaged += sum(first <= offset < end for offset in block.damaged)
        return RecordSpan(tuple(records), first, end, start.offset, start.time_s, damaged)

    async def _block(self, robot: str, stream: str, start: _Start, base: int, end: int) -> _Block:
        """Return the block that begins at `base`, filled at least up to `end`."""
        # A new disk reuses offsets, but its first record has another time.
        key = (robot, stream, start.time_s, base)
        block = self._blocks.get(key) or _Block(max(base, start.offset))
        limit = base + BLOCK_RECORDS
        while block.end < min(end, limit):
            page = await self.read(robot, stream, offset=block.end, count_max=limit - block.end)
            if page.next <= block.end:
                break
            block = _extended(block, page, limit)
        self._size_bytes += block.size_bytes - self._blocks.pop(key, _Block(0)).size_bytes
        self._blocks[key] = block
        while self._size_bytes > CACHE_BYTES_MAX:
            self._size_bytes -= self._blocks.popitem(last=False)[1].size_bytes
        return block


def _extended(block: _Block, page: Any, limit: int) -> _Block:
    """Return a block with the records of the next page that lie below `limit`."""
    records, size_bytes = list(block.records), block.size_bytes
    damaged = list(block.damaged)
    for gap in page.missing:
        if gap.reason is Reason.DAMAGED:
            damaged += range(max(gap.first, block.end), min(gap.end, limit))
    for record in page.records:
        if record.offset < limit:
            size_bytes += len(record.data)
            try:
                records.append(
                    LoggedRecord(record.offset, record.published_ns * 1e-9, record.value)
                )
            except (ValueError, RuntimeError):
                # rclpy raises a RuntimeError for invalid CDR.
                damaged.append(record.offset)
    return _Block(min(page.next, limit), tuple(records), tuple(damaged), size_bytes)
