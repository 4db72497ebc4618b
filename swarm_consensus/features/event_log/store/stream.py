"""
A stream that this robot writes.

All pending appends are batched into one chunk, one write and one sync, and are durable on return. A
crash preserves every completed append; the one in progress is kept entirely or not at all.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
import errno

from swarm_consensus.core.storage.files import UNFINISHED, Files
from swarm_consensus.features.event_log.protocol import chunks, segments
from swarm_consensus.features.event_log.protocol.batches import RecordBatch
from swarm_consensus.features.event_log.protocol.lazy_records import LazyRecords, joined
from swarm_consensus.features.event_log.protocol.mcap import CHANNELS_MAX, END
from swarm_consensus.features.event_log.protocol.producers import ProducerRun, Producers
from swarm_consensus.features.event_log.protocol.records import (
    OFFSET_MAX,
    Appended,
    NewRecord,
    RecordAppend,
    StreamRecord,
    refusal_reason,
)
from swarm_consensus.features.event_log.protocol.segments import Contents, Origin
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store.errors import (
    RefusedError,
    RollbackError,
    StreamError,
    StreamFullError,
)
from swarm_consensus.features.event_log.store.reading import StoredSegment, StreamReader, parsing

# A record without data is a tombstone. It is kept this long so that readers see it.
REMOVED_NS = 24 * 3600 * 1_000_000_000
# Chunk size; reading one record reads its entire chunk.
_CHUNK_BYTES = 1 << 18

_FULL = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)
# Epochs have 32 bits.
_EPOCH_MAX = 2**32 - 1

# Takes a segment's name, a position and the chunk that was written there. Returns True if the
# caller makes the chunk durable, so that the stream need not sync it.
Defer = Callable[[str, int, memoryview], bool]


def newest_of(records: Iterable[StreamRecord]) -> dict[str, int]:
    """Return the offset of the newest record of each key."""
    return {record.key: record.offset for record in records}


def kept(
    records: Iterable[StreamRecord], newest: dict[str, int], now_ns: int
) -> Iterator[StreamRecord]:
    """Yield the records that survive compaction."""
    for record in records:
        if newest.get(record.key) != record.offset:
            continue
        if record.data or record.time_ns + REMOVED_NS > now_ns:
            yield record


def compacted_chunks(records: Sequence[StreamRecord], at: int, epoch: int) -> Iterator[bytes]:
    """
    Encode records as file chunks.

    :param at: file position of the first chunk.
    """
    new = chunks.channels_of(records)
    numbers = {channel: place + 1 for place, channel in enumerate(new)}
    begin = size = 0
    for place, record in enumerate(records):
        size += len(record.data)
        if size >= _CHUNK_BYTES or place + 1 == len(records):
            chunk = chunks.encode(records[begin : place + 1], at, epoch, numbers, new)
            yield bytes(chunk)
            at, begin, size, new = at + len(chunk), place + 1, 0, []


def _numbered(records: Sequence[NewRecord], offset: int, now_ns: int) -> Sequence[StreamRecord]:
    """Give new records their offsets and times; lazy records stay lazy."""

    def starting_at(index: int) -> Iterator[StreamRecord]:
        for at, each in enumerate(records[index:], offset + index):
            yield StreamRecord(
                at, now_ns, each.published_ns or now_ns, each.data, each.channel, each.key
            )

    if isinstance(records, LazyRecords):
        return LazyRecords(len(records), starting_at)
    return tuple(starting_at(0))


class Stream(StreamReader):
    """
    A writable stream on disk; not thread-safe.

    :param name: stream name, stored in the files for display.
    :param profile: MCAP profile; 'ros2' if all records are ROS messages.
    :param claim: `DiskBudget.claim`, called before records are written.
    :raises StreamFullError: the disk is full.
    :raises StreamError: the stream is unusable; the message says why.
    :ivar notices: problems found while opening the stream.
    :ivar failed: why writes fail until the stream is reopened; '' if it is writable.
    """

    def __init__(
        self,
        files: Files,
        name: str,
        settings: StreamSettings,
        profile: str = '',
        claim: Callable[[int], object] = lambda size_bytes: None,
    ) -> None:
        super().__init__(files)
        self._name = name
        self._profile = profile
        self._claim = claim
        self.settings = settings
        self.notices: list[str] = []
        self.failed = ''
        # True if the last segment accepts no more records.
        self._is_over = False
        # End of all acknowledged records, used if the disk has lost the last of them.
        self._end = 0
        self._epoch = 1
        # Before the first sync, the last segment may end with unsynced chunks of a killed process.
        self._has_synced = False
        self._producers = Producers()
        # The last write of a stream with copies, if it is small: other robots fetch it next.
        self._newest_batch: RecordBatch | None = None
        try:
            self._clean_up()
            if self._segments:
                self._recover()
        except OSError as error:
            raise self._error('the files cannot be opened', error) from error

    @property
    def end(self) -> int:
        """Return the offset that the next record will get."""
        return max(self._end, super().end)

    @property
    def start(self) -> int:
        """Return the offset of the oldest retained record."""
        return super().start if self._segments else self._end

    # -- opening ----------------------------------------------------------------------------------

    def _clean_up(self) -> None:
        """Remove files left over from a crash."""
        for segment in self._leftover:
            self._files.remove(segment.name)
        for name in self._files.names():
            if name.endswith(UNFINISHED):
                self._files.remove(name)

    def _recover(self) -> None:
        """Recover the end offset and the producer state."""
        last = self._segments[-1]
        data = self._files.read(last.name)
        contents = self._contents_of(last)
        counted = segments.count_of(data)
        # A compacted file is the last one only if later files were lost. A new file within its
        # range would be removed as a leftover.
        end = max(last.first + counted, self._origin(last).end)
        if end > contents.next:
            # The file was closed cleanly, so this is not a torn write.
            self._end = end
            self._is_over = True
        elif contents.gaps or segments.read_origin(data) is None:
            self._is_over = True
        elif not contents.closed:
            self._files.write(last.name, contents.end, END)
            self._files.sync(last.name)
            last.size = contents.end + len(END)
            contents.closed = True
            if len(data) - contents.end > len(END):
                self.notices.append(
                    f'stream {self._name}: a write was cut off before record {contents.next}; it '
                    'had not been acknowledged'
                )
        if self._is_over:
            self.notices.append(
                f'stream {self._name}: {last.name} is damaged; its readable records are still '
                f'served, and new records start at {self.end} in another file'
            )
        self._epoch = min(max(contents.epoch, self._origin(last).epoch) + 1, _EPOCH_MAX)
        self._recall()

    def _recall(self) -> None:
        """Recover the last write of each producer."""
        begin = len(self._segments) - 1
        data = [self._files.read(self._segments[-1].name)]
        while segments.read_origin(data[0]) is None and begin > 0:
            begin -= 1
            data.insert(0, self._files.read(self._segments[begin].name))
        found = segments.read_origin(data[0])
        self._producers = Producers(() if found is None else found[0].runs)
        for segment, content in zip(self._segments[begin:], data, strict=True):
            with parsing(segment):
                for at in self._contents_of(segment).at:
                    for run in chunks.runs_of(content, at):
                        self._producers.note(run)

    # -- writing ----------------------------------------------------------------------------------

    def append(
        self, appends: Sequence[RecordAppend], now_ns: int, defer: Defer | None = None
    ) -> list[Appended]:
        """
        Write records atomically and durably, and return the offset of each append.

        :param now_ns: Unix time in nanoseconds.
        :param defer: may take over the duty to make the records durable.
        :raises RefusedError: the stream does not accept one of the appends; see `refusal_reason`.
        :raises StreamFullError: the disk is full; nothing was written.
        :raises StreamError: the disk failed. Reopen the stream and retry; an append with a producer
            is deduplicated.
        """
        if self.failed:
            raise StreamError(self.failed)
        for each in appends:
            reason = refusal_reason(each, self.settings)
            if reason:
                raise RefusedError(f'stream {self._name}: {reason}')
        producers = self._producers.copy()
        parts = []
        runs: list[ProducerRun] = []
        results = []
        begin = offset = self.end
        for each in appends:
            result = producers.repeated(each)
            new = each.records[result.repeated :]
            if not result.repeated:
                result = Appended(offset)
            results.append(result)
            parts.append(_numbered(new, offset, now_ns))
            if each.producer and new:
                run = ProducerRun(each.producer, each.number + result.repeated, offset, len(new))
                producers.note(run)
                runs.append(run)
            offset += len(new)
        if any(result.repeated for result in results):
            self._sync_recovered()
        if offset > begin:
            self._write(joined(parts), runs, now_ns, (begin, offset - 1), defer)
            self._producers = producers
        return results

    def repeated(self, append: RecordAppend) -> int:
        """Return how many records of an append the stream already has."""
        return self._producers.repeated(append).repeated

    def _sync_recovered(self) -> None:
        """Sync before a duplicate is acknowledged: a killed process may not have synced it."""
        if self._segments and not self._has_synced:
            try:
                self._files.sync(self._segments[-1].name)
            except OSError as error:
                self.failed = str(self._error('the disk failed', error))
                raise StreamError(self.failed) from error
            self._has_synced = True

    def copy(self, batch: RecordBatch, now_ns: int) -> None:
        """
        Durably write a batch from another robot, keeping its offsets.

        :param batch: records starting at or after the end of this stream.
        :raises StreamFullError: the disk is full; nothing was written.
        :raises StreamError: the disk failed; the stream must be reopened.
        """
        if self.failed:
            raise StreamError(self.failed)
        for run in batch.before:
            self._producers.note(run)
        self.skip(batch.first)
        self._write(batch.records, batch.runs, now_ns, (batch.first, batch.end - 1))
        for run in batch.runs:
            self._producers.note(run)

    def skip(self, offset: int) -> None:
        """
        Skip all offsets below this one; the next record starts a new file.

        :raises StreamFullError: there is no space to finish the last file.
        :raises StreamError: the disk failed.
        """
        if offset <= self.end:
            return
        if self._segments and not self._is_over:
            self._write_index()
        self._end = offset
        self._is_over = True

    def _write(
        self,
        records: Sequence[StreamRecord],
        runs: Sequence[ProducerRun],
        now_ns: int,
        span: tuple[int, int],
        defer: Defer | None = None,
    ) -> None:
        if span[1] > OFFSET_MAX:
            raise StreamError(f'stream {self._name}: its offsets are used up; a file is damaged')
        channels = chunks.channels_of(records)
        active = self._active(now_ns, len(channels))
        contents = self._contents_of(active)
        numbers = {channel: number for number, channel in contents.channels.items()}
        new = [each for each in channels if each not in numbers]
        # Do not use the count: after a rollback and an update, a channel can have two IDs.
        unused = max(contents.channels, default=0) + 1
        numbers.update({channel: unused + place for place, channel in enumerate(new)})
        at = contents.end
        data = chunks.encode(records, at, self._epoch, numbers, new, runs, span)
        # A copy of the chunk could not repeat the removal of an index that follows.
        may_defer = self._has_synced and active.size == at + len(END)
        try:
            self._claim(len(data))
        except OSError as error:
            raise self._error('nothing was written', error) from error
        data += END
        self._put(active, at, data, defer if may_defer else None)
        chunk = chunks.chunk_at(data, 0, at)
        assert chunk is not None
        contents.add(chunk)
        contents.channels.update({numbers[channel]: channel for channel in new})
        self._newest_batch = None
        # The batch of a segment's first chunk also has the earlier producers.
        if self.settings.copies > 1 and len(data) <= _CHUNK_BYTES and len(contents.at) > 1:
            self._newest_batch = RecordBatch(chunk.first, chunk.last + 1, (*records,), (*runs,))

    def batch(self, offset: int, bytes_max: int) -> RecordBatch | None:
        """Return complete writes starting at an offset; the newest one is not read from disk."""
        newest = self._newest_batch
        if newest is not None and newest.first == offset >= self.start:
            return newest
        return super().batch(offset, bytes_max)

    def _put(
        self, segment: StoredSegment, at: int, data: bytes | bytearray, defer: Defer | None = None
    ) -> None:
        """Durably write the end of a segment; roll back if the disk is full."""
        try:
            self._files.write(segment.name, at, data)
            if defer is None or not defer(segment.name, at, memoryview(data)[: -len(END)]):
                self._files.sync(segment.name)
                self._has_synced = True
        except OSError as error:
            if error.errno not in _FULL:
                self.failed = str(self._error('the disk failed', error))
                raise StreamError(self.failed) from error
            is_complete = self._may_have_chunk(segment, at)
            try:
                self._files.write(segment.name, at, END)
                self._files.sync(segment.name)
            except OSError:
                # The next write or open repairs the file; an open keeps a complete chunk.
                if is_complete:
                    reason = self._error('the write could not be undone', error)
                    raise RollbackError(str(reason)) from error
            raise self._error('nothing was written', error) from error
        segment.size = at + len(data)

    def _may_have_chunk(self, segment: StoredSegment, at: int) -> bool:
        try:
            return chunks.chunk_at(self._files.read(segment.name, at), 0, at) is not None
        except OSError:
            return True

    def _error(self, what: str, error: OSError) -> StreamError:
        kind = StreamFullError if error.errno in _FULL else StreamError
        return kind(f'stream {self._name}: {what}: {error.strerror}')

    # -- segments ---------------------------------------------------------------------------------

    def _active(self, now_ns: int, channels: int) -> StoredSegment:
        """Return the segment to write to, which has room for this many more channels."""
        if self._segments and not self._is_over:
            last = self._segments[-1]
            contents = self._contents_of(last)
            if (
                contents.end < self.settings.segment_bytes
                and max(contents.channels, default=0) + channels <= CHANNELS_MAX
            ):
                return last
        self._begin_segment()
        self._shrink()
        if self.settings.compacted:
            self.compact(now_ns)
        return self._segments[-1]

    def _begin_segment(self) -> None:
        """
        Write the index of the last segment and start a new one.

        :raises StreamFullError: the disk is full; the last segment stays active.
        """
        latest_ns = 0
        if self._segments:
            latest_ns = self._contents_of(self._segments[-1]).newest_ns
            if not self._is_over:
                self._write_index()
        first = self.end
        origin = Origin(self._epoch, first, 0, latest_ns, self._producers.runs)
        data = segments.begin(origin, self._name, self._profile)
        name = segments.name_of(first)
        try:
            self._files.create(name, data + END)
        except OSError as error:
            raise self._error('cannot create a new file', error) from error
        if self._segments and self._segments[-1].first == first:
            self._segments.pop()
        self._segments.append(StoredSegment(name, first, len(data) + len(END)))
        self._contents[name] = Contents(first, len(data))
        self._is_over = False

    def _write_index(self) -> None:
        """Write the last segment's index for other programs; records may still follow."""
        last = self._segments[-1]
        contents = self._contents_of(last)
        try:
            data = self._files.read(last.name)
        except OSError as error:
            raise self._error(f'{last.name} cannot be read', error) from error
        self._put(last, contents.end, segments.index(data, contents))

    def close(self) -> None:
        """
        Close the files; only `Stream` may open them again.

        :raises StreamError: the last file's index could not be written; the file is read without
            it.
        """
        try:
            if self._segments and not self._is_over and not self.failed:
                self._write_index()
        finally:
            self._files.close()

    # -- retention ---------------------------------------------------------------------------------

    def retain(self, now_ns: int) -> None:
        """
        Remove expired segments. The size limit is enforced during writes.

        :raises StreamError: the disk failed.
        """
        age_ns = self.settings.age_max_ns
        if not age_ns or not self._segments or self.failed:
            return
        oldest_ns = now_ns - age_ns
        if 0 < self._last_write(len(self._segments) - 1, now_ns) < oldest_ns:
            self._begin_segment()
        while len(self._segments) > 1 and self._last_write(0, now_ns) < oldest_ns:
            self._remove_first()

    def _shrink(self) -> None:
        while len(self._segments) > 1 and self.size_bytes > self.settings.bytes_max:
            self._remove_first()

    def _remove_first(self) -> None:
        segment = self._segments[0]
        try:
            self._files.remove(segment.name)
        except FileNotFoundError:
            pass  # already deleted manually
        except OSError as error:
            raise self._error(f'{segment.name} cannot be removed', error) from error
        self._contents.pop(segment.name, None)
        del self._segments[0]

    def compact(self, now_ns: int) -> None:
        """
        Keep only the newest record of each key, if enough new data justifies a full scan.

        :raises StreamFullError: there is no space for the compacted file; nothing is lost.
        :raises StreamError: the disk failed.
        """
        closed = range(len(self._segments) - 1)
        compacted = [bool(self._origin(self._segments[place]).end) for place in closed]
        sizes = [self._segments[place].size for place in closed]
        new = sum([size for size, done in zip(sizes, compacted, strict=True) if not done])
        # Damage may hide newer records, and older ones must not replace them.
        if not new or 2 * new < sum(sizes) or not all(map(self._is_whole, closed)):
            return
        newest: dict[str, int] = {}
        for place in range(len(self._segments)):
            newest |= newest_of(self._all_records(place))
        place = 0
        while place < len(self._segments) - 1:
            records: list[StreamRecord] = []
            end, size = place, 0
            while end < len(self._segments) - 1 and size < self.settings.segment_bytes:
                for record in kept(self._all_records(end), newest, now_ns):
                    records.append(record)
                    size += len(record.data)
                end += 1
            self._replace(place, end, records)
            place += 1

    def _is_whole(self, place: int) -> bool:
        contents = self._contents_of(self._segments[place])
        return contents.closed and not contents.gaps

    def _replace(self, begin: int, end: int, records: list[StreamRecord]) -> None:
        """Replace several segments with one that contains the given records."""
        old = self._segments[begin:end]
        behind = self._segments[end]
        found = segments.read_origin(self._read(behind))
        origin = Origin(
            self._origin(old[-1]).epoch,
            old[0].first,
            behind.first,
            self._origin(old[0]).latest_ns,
            # After compaction, producers are stored here instead of with the records.
            () if found is None else found[0].runs,
        )
        data = segments.begin(origin, self._name, self._profile)
        data += b''.join(compacted_chunks(records, len(data), origin.epoch))
        data += segments.index(data, segments.contents_of(data, origin.first, compacted=True))
        try:
            self._files.create(old[0].name, data)
            for segment in old[1:]:
                self._files.remove(segment.name)
        except OSError as error:
            raise self._error('the files cannot be compacted', error) from error
        for segment in old:
            self._contents.pop(segment.name, None)
        self._segments[begin:end] = [StoredSegment(old[0].name, old[0].first, len(data))]
