"""
Segments: the files of a stream, each a complete MCAP file named after its first offset.

A segment starts with an `Origin`, which summarizes earlier segments so that they can be deleted.
Chunks follow. A growing segment ends with a minimal MCAP trailer, which each write overwrites. When
the next segment starts, it gets the index that other tools use for seeking.
"""

from __future__ import annotations

from array import array
from collections import Counter
from collections.abc import Callable, Iterable
from contextlib import suppress
import struct
import zlib

from swarm_consensus.core.base.values import value
from swarm_consensus.features.event_log.protocol import chunks, mcap
from swarm_consensus.features.event_log.protocol.chunks import ChunkIndex
from swarm_consensus.features.event_log.protocol.mcap import Definitions, FieldReader, Opcode
from swarm_consensus.features.event_log.protocol.producers import ProducerRun
from swarm_consensus.features.event_log.protocol.records import OFFSET_MAX, Channel

FORMAT = 1
SUFFIX = '.mcap'

# Checksum of the rest; then format, epoch, first offset, end, previous latest time, run count.
_ORIGIN = struct.Struct('<IIIQQQI')
_CHECKSUM_BYTES = 4
_RUN = struct.Struct('<QQIH')
_CHUNK_INDEX = struct.Struct('<QQQQI')
_INDEX_PLACE = struct.Struct('<HQ')
_INDEX_END = struct.Struct('<QIQQ')
_STATISTICS = struct.Struct('<QHIIIIQQI')
_COUNT = struct.Struct('<HQ')


def name_of(first: int) -> str:
    """Return the file name for a segment's first offset; names sort in offset order."""
    return f'{first:020}{SUFFIX}'


def first_of(name: str) -> int | None:
    """Return a segment's first offset, or None if the name is not a segment's."""
    digits = name.removesuffix(SUFFIX)
    return int(digits) if len(digits) == 20 and digits.isdecimal() and name != digits else None


@value
class Origin:
    """
    A segment's summary of the segments before it.

    :param epoch: identifies the opening of the stream during which the segment was started.
    :param first: first offset of the segment.
    :param end: end of the covered offset range if the segment was compacted; otherwise 0.
    :param latest_ns: newest record timestamp in the previous segment; 0 if unknown.
    :param runs: last run of each producer.
    """

    epoch: int
    first: int
    end: int = 0
    latest_ns: int = 0
    runs: tuple[ProducerRun, ...] = ()


def begin(origin: Origin, stream: str, profile: str) -> bytes:
    """
    Encode the start of a segment, up to its first chunk.

    :param stream: name of the stream, for display.
    :param profile: MCAP profile; 'ros2' if all records are ROS messages.
    """
    named = [(run, run.producer.encode()) for run in origin.runs]
    runs = [_RUN.pack(r.number, r.offset, r.count, len(name)) + name for r, name in named]
    head = _ORIGIN.pack(
        *(0, FORMAT, origin.epoch, origin.first, origin.end, origin.latest_ns, len(runs))
    )
    content = b''.join([head, *runs])[_CHECKSUM_BYTES:]
    checksum = zlib.crc32(content).to_bytes(_CHECKSUM_BYTES, 'little')
    notes = {'stream': stream, 'first_offset': str(origin.first)}
    return (
        mcap.header(profile)
        + mcap.metadata('swarm_consensus/stream', notes)
        + mcap.record(Opcode.ORIGIN, checksum + content)
    )


class FormatError(ValueError):
    """The segment was written by a newer release and must not be modified."""


def read_origin(data: bytes) -> tuple[Origin, int] | None:
    """
    Return a segment's origin and the position of its chunks, or None if it is corrupt.

    :raises FormatError: a newer release wrote the segment.
    """
    at = len(mcap.MAGIC)
    while at + mcap.PREFIX.size <= len(data):
        opcode, size = mcap.PREFIX.unpack_from(data, at)
        at += mcap.PREFIX.size
        if opcode == Opcode.ORIGIN:
            break
        at += size
    else:
        return None
    content = data[at : at + size]
    if size < _ORIGIN.size or len(content) < size:
        return None
    checksum, form, epoch, first, end, latest_ns, count = _ORIGIN.unpack_from(content)
    if zlib.crc32(content[_CHECKSUM_BYTES:]) != checksum:
        return None
    if form > FORMAT:
        raise FormatError(f'the segment has format {form}, newer than {FORMAT}; update this robot')
    if end > OFFSET_MAX:
        return None
    runs, fields = [], FieldReader(content, _ORIGIN.size, size)
    try:
        for _ in range(count):
            number, offset, records, length = _RUN.unpack(fields.bytes(_RUN.size))
            runs.append(ProducerRun(fields.bytes(length).decode(), number, offset, records))
    except ValueError:
        return None
    return Origin(epoch, first, end, latest_ns, tuple(runs)), at + size


@value
class Gap:
    """
    A corrupt range within a segment.

    :param first: offset of the first lost record.
    :param end: offset after the last lost record.
    """

    first: int
    end: int


class Contents:
    """
    In-memory index of a segment's chunks.

    :param first: first offset of the segment.
    :param at: file position of the first chunk.
    :ivar at: file positions of the chunks.
    :ivar first: first offset of each chunk.
    :ivar earliest_ns: oldest timestamp of each chunk, and `latest_ns` the newest. A clock can be
        wrong, so they are not sorted.
    :ivar newest_ns: newest timestamp of all records; 0 if there are none.
    :ivar end: file position after the last chunk.
    :ivar next: offset after the last record.
    :ivar gaps: corrupt ranges, excluding losses at the end of the file.
    :ivar closed: whether a valid trailer follows the last chunk.
    """

    def __init__(self, first: int, at: int) -> None:
        self.at = array('Q')
        self.first = array('Q')
        self.earliest_ns = array('Q')
        self.latest_ns = array('Q')
        self.newest_ns = 0
        self.channels: dict[int, Channel] = {}
        self.gaps: list[Gap] = []
        self.end = at
        self.next = first
        self.epoch = 0
        self.closed = True

    def add(self, chunk: ChunkIndex) -> None:
        """Append a chunk to the index."""
        self.at.append(chunk.at)
        self.first.append(chunk.first)
        self.earliest_ns.append(chunk.earliest_ns)
        self.latest_ns.append(chunk.latest_ns)
        self.newest_ns = max(self.newest_ns, chunk.latest_ns)
        self.end, self.next, self.epoch = chunk.end, chunk.last + 1, chunk.epoch


def contents_of(data: bytes, first: int, compacted: bool) -> Contents:
    """
    Scan a segment and return its contents, skipping corrupt parts.

    :param data: the whole file.
    :param first: first offset, from the file name.
    :param compacted: whether the segment may have gaps in its offsets.
    :raises FormatError: a newer release wrote the segment.
    """
    origin = read_origin(data)
    found = Contents(first, 0 if origin is None else origin[1])
    definitions = Definitions()
    at = found.end
    while True:
        chunk = chunks.chunk_at(data, at, at)
        if chunk is None and not _is_end(data, at):
            chunk = chunks.find(data, at, 0)
        if chunk is None:
            break
        at = chunk.end
        if chunk.first < found.next or not _define(data, chunk, definitions):
            continue  # skipped like a chunk with a wrong checksum
        if chunk.at > found.end or (chunk.first > found.next and not compacted):
            found.gaps.append(Gap(found.next, chunk.first))
        found.add(chunk)
    summary = mcap.summary_of(data)
    if summary is not None:
        # Also read the channels from the summary, in case their defining chunk is corrupt.
        with suppress(ValueError):
            definitions.read(data, *summary)
    found.channels = definitions.channels
    found.closed = origin is not None and _is_end(data, found.end)
    return found


def _define(data: bytes, chunk: ChunkIndex, definitions: Definitions) -> bool:
    """Add the channels of a chunk to `definitions`; return whether they are valid."""
    try:
        chunks.define(data, chunk.at, definitions)
    except ValueError:
        return False
    return True


def _is_end(data: bytes, at: int) -> bool:
    """Return whether a segment's data section ends at this position."""
    end = mcap.data_end()
    return data.startswith(end, at) and data.endswith(mcap.MAGIC)


def count_of(data: bytes) -> int:
    """Return the record count from a segment's index, or -1 if it has no index."""
    summary = mcap.summary_of(data)
    if summary is None:
        return -1
    at, end = summary
    while at < end:
        opcode, size = mcap.PREFIX.unpack_from(data, at)
        at += mcap.PREFIX.size
        if opcode == Opcode.STATISTICS:
            count = int.from_bytes(data[at : at + 8], 'little')
            return count if count <= len(data) else -1
        at += size
    return -1


def earliest_of(read: Callable[[int, int], bytes], size: int) -> int | None:
    """
    Return the oldest timestamp from a segment's index, or None if it has no intact index.

    :param read: returns some bytes of the file, given their position and number.
    """
    summary = mcap.read_summary(read, size)
    at = 0
    while at + mcap.PREFIX.size + _STATISTICS.size <= len(summary):
        opcode, length = mcap.PREFIX.unpack_from(summary, at)
        at += mcap.PREFIX.size
        if opcode == Opcode.STATISTICS:
            return int(_STATISTICS.unpack_from(summary, at)[6])
        at += length
    return None


def index(data: bytes, contents: Contents) -> bytes:
    """
    Return the indexed trailer for a full segment.

    :param data: the whole file.
    """
    counts: Counter[int] = Counter()
    indexes = []
    total = 0
    for at in contents.at:
        chunk = chunks.chunk_at(data, at, at)
        if chunk is None:
            continue  # corrupted since the scan
        length = mcap.PREFIX.size + mcap.PREFIX.unpack_from(data, at)[1]
        places = []
        for number, place, count in chunks.message_indexes(data, chunk):
            counts[number] += count
            places.append(_INDEX_PLACE.pack(number, place))
        total += chunk.count
        size = length - 49
        head = _CHUNK_INDEX.pack(
            *(chunk.earliest_ns, chunk.latest_ns, at, length, len(places) * _INDEX_PLACE.size)
        )
        rest = _INDEX_END.pack(chunk.size - length, 0, size, size)
        indexes.append(mcap.record(Opcode.CHUNK_INDEX, b''.join([head, *places, rest])))
    channels = contents.channels
    earliest_ns = min(contents.earliest_ns, default=0)
    statistics = _STATISTICS.pack(
        *(total, len(channels)),
        *(len(channels), 0, 1, len(indexes), earliest_ns, contents.newest_ns),
        len(counts) * _COUNT.size,
    ) + _joined(_COUNT.pack(*each) for each in sorted(counts.items()))
    return mcap.ending(
        (
            (Opcode.SCHEMA, _joined(mcap.schema(*each) for each in channels.items())),
            (Opcode.CHANNEL, _joined(mcap.channel(*each) for each in channels.items())),
            (Opcode.STATISTICS, mcap.record(Opcode.STATISTICS, statistics)),
            (Opcode.CHUNK_INDEX, b''.join(indexes)),
            (Opcode.METADATA_INDEX, mcap.metadata_index(data)),
        ),
        contents.end,
    )


def _joined(parts: Iterable[bytes]) -> bytes:
    return b''.join(parts)
