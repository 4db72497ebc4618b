"""
Reading a stream from an offset or a time, skipping and reporting missing records.

Each file is scanned and its checksums are verified on the first read.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import OrderedDict
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
import errno
from functools import partial

from swarm_consensus.core.storage.files import Files
from swarm_consensus.features.event_log.protocol import chunks, segments
from swarm_consensus.features.event_log.protocol.batches import RecordBatch, checksum_of, runs_from
from swarm_consensus.features.event_log.protocol.lazy_records import joined
from swarm_consensus.features.event_log.protocol.producers import ProducerRun
from swarm_consensus.features.event_log.protocol.records import (
    Missing,
    Reason,
    StreamPage,
    StreamRecord,
)
from swarm_consensus.features.event_log.protocol.segments import Contents, FormatError, Gap, Origin
from swarm_consensus.features.event_log.store.errors import NoSuchOffsetError, StreamError
from swarm_consensus.features.event_log.store.key_index import KeyIndex

# Most origins are much smaller; with many long producer names, the whole file is read.
_ORIGIN_BYTES = 1 << 17
_CONTENTS_MAX = 8
# Error codes of a missing or unreadable file.
_LOST = (errno.ENOENT, errno.EIO, errno.EUCLEAN)
_NOTHING_KNOWN = Origin(0, 0)


class StoredSegment:
    """
    One file of a stream.

    :ivar first: first offset of the segment.
    :ivar size: file size in bytes.
    """

    __slots__ = ('earliest_ns', 'first', 'name', 'origin', 'size')

    def __init__(self, name: str, first: int, size: int) -> None:
        self.name = name
        self.first = first
        self.size = size
        self.origin: Origin | None = None
        self.earliest_ns: int | None = None


@contextmanager
def parsing(segment: StoredSegment) -> Iterator[None]:
    """Raise StreamError for a chunk that is invalid although its checksum is right."""
    try:
        yield
    except ValueError as error:
        raise StreamError(f'{segment.name}: has invalid content: {error}; remove it') from None


class StreamReader:
    """
    Reader for a stream on disk; not thread-safe.

    :raises StreamError: the directory cannot be read.
    """

    def __init__(self, files: Files) -> None:
        self._files = files
        self._contents: OrderedDict[str, Contents] = OrderedDict()
        self._keys = KeyIndex()
        try:
            found = [(name, segments.first_of(name)) for name in files.names()]
            self._segments = [
                StoredSegment(name, first, files.size(name))
                for name, first in found
                if first is not None
            ]
        except OSError as error:
            raise StreamError(f'the directory cannot be read: {error.strerror}') from error
        self._leftover = self._without_leftovers()

    def _without_leftovers(self) -> list[StoredSegment]:
        """Drop and return the segments that an earlier compacted segment supersedes."""
        kept: list[StoredSegment] = []
        left = []
        for segment in self._segments:
            if kept and segment.first < self._origin(kept[-1]).end:
                left.append(segment)
            else:
                kept.append(segment)
        self._segments = kept
        return left

    @property
    def start(self) -> int:
        """Return the offset of the oldest retained record."""
        return self._segments[0].first if self._segments else 0

    @property
    def end(self) -> int:
        """Return the offset that the next record will get."""
        if not self._segments:
            return 0
        return self._contents_of(self._segments[-1]).next

    @property
    def size_bytes(self) -> int:
        """Return the size of all files."""
        return sum([segment.size for segment in self._segments])

    @property
    def newest_ns(self) -> int:
        """Return the newest record timestamp, or 0 if there are no records."""
        return max([self._newest(place) for place in range(len(self._segments))], default=0)

    # -- reading ----------------------------------------------------------------------------------

    def read(self, offset: int, count_max: int = 1_000, bytes_max: int = 1 << 20) -> StreamPage:
        """
        Return records starting at an offset; the page is empty at the end of the stream.

        :param count_max: maximum number of records, at least 1.
        :param bytes_max: the page ends with the record that reaches this many data bytes.
        :raises NoSuchOffsetError: no record has ever had the offset.
        :raises StreamError: a file cannot be read now.
        """
        end = self.end
        if not 0 <= offset <= end:
            raise NoSuchOffsetError(offset, end)
        found: list[StreamRecord] = []
        missing: list[Missing] = []
        if offset < self.start:
            missing.append(Missing(Reason.EXPIRED, offset, self.start, self.start - offset))
            offset = self.start
        size = 0
        while offset < end and len(found) < count_max and size < bytes_max:
            place = self._place_of(offset)
            behind = self._behind(place)
            for record in self._next_records(self._segments[place], offset):
                if record.offset > offset:
                    self._miss(missing, place, offset, record.offset)
                found.append(record)
                size += len(record.data)
                offset = record.offset + 1
                if len(found) >= count_max or size >= bytes_max:
                    break
            else:
                if offset < behind:
                    self._miss(missing, place, offset, behind)
                    offset = behind
        return StreamPage(tuple(found), offset, end, tuple(missing))

    def ends_in_damage(self) -> bool:
        """
        Return whether the last file's index counts records beyond `end`.

        :raises StreamError: the file cannot be read now.
        """
        return any(
            last.first + segments.count_of(self._read(last)) > self.end
            for last in self._segments[-1:]
        )

    def find(self, time_ns: int) -> int:
        """
        Return the offset of the first record written at or after a time, or else `end`.

        :raises StreamError: a file cannot be read now.
        """
        return self._search(self.start, time_ns, is_later=True)

    def find_crossing(self, offset: int, time_ns: int) -> int:
        """
        Return the next offset after one at which the times of writing cross a time, or else `end`.

        They cross it more than once if the clock was wrong.

        :raises NoSuchOffsetError: no record has ever had the offset.
        :raises StreamError: a file cannot be read now.
        """
        for record in self.read(offset, 1).records:
            return self._search(record.offset, time_ns, is_later=record.time_ns < time_ns)
        return self.end

    def find_key(self, key: str) -> int:
        """
        Return the offset of the newest recent record with a key, or else `end`.

        :raises StreamError: a file cannot be read now.
        """
        return self._keys.find(key, self.read, self.start, self.end)

    def _search(self, offset: int, time_ns: int, *, is_later: bool) -> int:
        """Return the first offset from one on that was written from a time on, or before it."""
        for place in range(max(0, self._place_of(offset)), len(self._segments)):
            if ((self._newest if is_later else self._earliest)(place) >= time_ns) != is_later:
                continue
            segment = self._segments[place]
            contents = self._contents_of(segment)
            times_ns = contents.latest_ns if is_later else contents.earliest_ns
            for chunk in range(max(0, bisect_right(contents.first, offset) - 1), len(times_ns)):
                if (times_ns[chunk] >= time_ns) == is_later:
                    for record in self._records(segment, contents, chunk, offset):
                        if (record.time_ns >= time_ns) == is_later:
                            return record.offset
        return self.end

    # -- replication -------------------------------------------------------------------------------

    def checksum_before(self, offset: int) -> int:
        """
        Return the checksum of the record before an offset, or 0 if it is not stored.

        :raises StreamError: a file cannot be read now.
        """
        if not self.start < offset <= self.end:
            return 0
        records = self.read(offset - 1, 1).records
        return checksum_of(records[0]) if records and records[0].offset == offset - 1 else 0

    def batch(self, offset: int, bytes_max: int) -> RecordBatch | None:
        """
        Return complete writes starting at an offset, or None if there are none.

        :param bytes_max: the batch ends with the write that reaches this many bytes.
        :raises StreamError: a file cannot be read now.
        """
        first = max(offset, self.start)
        for place in range(max(0, self._place_of(first)), len(self._segments)):
            segment = self._segments[place]
            if segment.first > first and not self._origin(self._segments[place - 1]).end:
                first = segment.first
            batch = self._batch(segment, first, bytes_max)
            if batch is not None:
                return batch
        return None

    def _batch(self, segment: StoredSegment, first: int, bytes_max: int) -> RecordBatch | None:
        contents = self._contents_of(segment)
        begin = max(0, bisect_right(contents.first, first) - 1)
        behind_gaps = {gap.end for gap in contents.gaps}
        parts: list[Sequence[StreamRecord]] = []
        runs: list[ProducerRun] = []
        size, end = 0, first
        for chunk in range(begin, len(contents.at)):
            if contents.first[chunk] in behind_gaps and contents.first[chunk] > first:
                if parts:
                    break
                first = contents.first[chunk]
            data = self._chunk(segment, contents, chunk)
            with parsing(segment):
                if found := chunks.decode(data, 0, contents.channels, first):
                    parts.append(found)
                    runs += runs_from(chunks.runs_of(data, 0), first)
                    size, end = size + len(data), found[-1].offset + 1
            if size >= bytes_max:
                break
        if not parts:
            return None
        before: tuple[ProducerRun, ...] = ()
        if first <= contents.first[0]:
            origin = segments.read_origin(self._read(segment, 0, contents.at[0]))
            before = () if origin is None else origin[0].runs
        return RecordBatch(first, end, joined(parts), tuple(runs), before)

    # -- positions ---------------------------------------------------------------------------------

    def _place_of(self, offset: int) -> int:
        return bisect_right(self._segments, offset, key=lambda segment: segment.first) - 1

    def _behind(self, place: int) -> int:
        """Return the end offset of a segment."""
        return self.end if place + 1 == len(self._segments) else self._segments[place + 1].first

    def _next_records(self, segment: StoredSegment, offset: int) -> Iterator[StreamRecord]:
        """Yield the records of a segment at or after an offset."""
        contents = self._contents_of(segment)
        for chunk in range(max(0, bisect_right(contents.first, offset) - 1), len(contents.at)):
            yield from self._records(segment, contents, chunk, offset)

    def _records(
        self, segment: StoredSegment, contents: Contents, chunk: int, offset: int
    ) -> Iterator[StreamRecord]:
        if chunk < len(contents.at):
            data = self._chunk(segment, contents, chunk)
            with parsing(segment):
                yield from chunks.iterate(data, 0, contents.channels, offset)

    def _chunk(self, segment: StoredSegment, contents: Contents, chunk: int) -> bytes:
        at = contents.at[chunk]
        end = contents.at[chunk + 1] if chunk + 1 < len(contents.at) else contents.end
        data = self._read(segment, at, end - at)
        if chunks.chunk_at(data, 0, at) is None:
            # The chunk was intact when the file was scanned.
            self._contents.pop(segment.name, None)
            raise StreamError(f'{segment.name}: has changed on the disk at byte {at:,}; read again')
        return data

    def _miss(self, missing: list[Missing], place: int, first: int, end: int) -> None:
        """Record a range of missing records and the reason; merge compacted ranges."""
        segment = self._segments[place]
        contents = self._contents_of(segment)
        gaps = [*contents.gaps]
        if not contents.closed and place + 1 < len(self._segments):
            gaps.append(Gap(contents.next, self._behind(place)))
        damaged = any(gap.first < end and first < gap.end for gap in gaps)
        # An intact chunk still has every record that it was written with.
        if damaged or (end > contents.next and not self._origin(segment).end):
            missing.append(Missing(Reason.DAMAGED, first, end, end - first))
            return
        last = missing[-1] if missing else None
        if last is not None and last.reason is Reason.COMPACTED:
            first, count = last.first, last.count + end - first
            missing[-1] = Missing(Reason.COMPACTED, first, end, count)
        else:
            missing.append(Missing(Reason.COMPACTED, first, end, end - first))

    def _all_records(self, place: int) -> Iterator[StreamRecord]:
        """Yield all records of a segment."""
        contents = self._contents_of(self._segments[place])
        for chunk in range(len(contents.at)):
            yield from self._records(self._segments[place], contents, chunk, 0)

    # -- file metadata -----------------------------------------------------------------------------

    def _read(self, segment: StoredSegment, at: int = 0, size: int = -1) -> bytes:
        try:
            return self._files.read(segment.name, at, size)
        except OSError as error:
            if error.errno in _LOST:
                return b''
            raise StreamError(f'{segment.name}: cannot be read: {error.strerror}') from error

    def _origin(self, segment: StoredSegment) -> Origin:
        """Return a segment's summary of its predecessors, without the producers."""
        if segment.origin is None:
            try:
                found = segments.read_origin(self._read(segment, 0, _ORIGIN_BYTES))
                if found is None and segment.size > _ORIGIN_BYTES:
                    found = segments.read_origin(self._read(segment))
            except FormatError as error:
                raise StreamError(f'{segment.name}: {error}') from None
            origin = _NOTHING_KNOWN if found is None else found[0]
            segment.origin = Origin(origin.epoch, segment.first, origin.end, origin.latest_ns)
        return segment.origin

    def _newest(self, place: int) -> int:
        """Return the newest timestamp in a segment."""
        if place + 1 < len(self._segments):
            known = self._origin(self._segments[place + 1]).latest_ns
            if known:
                return known
        return self._contents_of(self._segments[place]).newest_ns

    def _earliest(self, place: int) -> int:
        """Return the oldest timestamp in a segment; of a full one, only the index is read."""
        segment = self._segments[place]
        if segment.earliest_ns is None and place + 1 < len(self._segments):
            segment.earliest_ns = segments.earliest_of(partial(self._read, segment), segment.size)
        if segment.earliest_ns is None:
            return min(self._contents_of(segment).earliest_ns, default=0)
        return segment.earliest_ns

    def _last_write(self, place: int, now_ns: int) -> int:
        """Return the time from which a segment's age counts; dates after `now_ns` are wrong."""
        if (newest_ns := self._newest(place)) <= now_ns:
            return newest_ns
        last_ns = 0
        for segment in self._segments[place:]:
            times_ns = self._contents_of(segment).latest_ns
            last_ns = max([last_ns, *(time_ns for time_ns in times_ns if time_ns <= now_ns)])
            # Otherwise only the next segment shows how old the last records are.
            if times_ns and times_ns[-1] <= now_ns:
                return last_ns
        return now_ns

    def _contents_of(self, segment: StoredSegment) -> Contents:
        """Return the table of contents of a segment."""
        found = self._contents.get(segment.name)
        if found is None:
            compacted = bool(self._origin(segment).end)
            found = segments.contents_of(self._read(segment), segment.first, compacted)
            self._contents[segment.name] = found
            if len(self._contents) > _CONTENTS_MAX:
                self._contents.popitem(last=False)
        else:
            self._contents.move_to_end(segment.name)
        return found
