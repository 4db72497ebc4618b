"""
Chunks: the records of one write, stored as one MCAP chunk with one checksum.

A private record before the messages, which other readers skip, holds what MCAP cannot: offsets,
keys and producers. A chunk is therefore atomic. It also stores its own file position, so it can be
found after corrupt data, and a copy inside a message payload is not mistaken for it.

The checksum detects damage, but a peer or another program can compute it for any content. The
functions that parse an intact chunk therefore raise ValueError if its content is invalid.
"""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import islice, repeat
import struct
import zlib

from swarm_consensus.core.base.values import value
from swarm_consensus.features.event_log.protocol import mcap
from swarm_consensus.features.event_log.protocol.lazy_records import UNPACKED_BYTES_MAX, LazyRecords
from swarm_consensus.features.event_log.protocol.mcap import Definitions, FieldReader, Opcode
from swarm_consensus.features.event_log.protocol.producers import ProducerRun
from swarm_consensus.features.event_log.protocol.records import OFFSET_MAX, Channel, StreamRecord

MARK = b'\x9e\xc3swarm\x01'
# Fallback for records whose channel was defined in a corrupt chunk of an unindexed file.
UNKNOWN = Channel('')
# Opcode, length, first and last time, size, checksum, no compression, size. Then our record:
# opcode, length, mark, epoch, file position, first and last offset, counts of messages, channels
# and runs, and a has-keys flag.
_HEAD = struct.Struct('<BQQQQIIQBQ8sIQQQIHHB')
_CHUNK_HEAD = 49
_MARK_AT = 58
_CONTENTS = struct.Struct('<8sIQQQIHHB')
_RUN = struct.Struct('<IIQH')
_KEY = struct.Struct('<H')
_MESSAGE = struct.Struct('<BQHIQQ')
_MESSAGE_HEAD = 22
_INDEX = struct.Struct('<BQHI')
_CHUNK = struct.Struct('<BQQQQIIQ')
_SEQUENCE = 0xFFFFFFFF
# Size of a message index entry: timestamp and position.
_PLACE = struct.Struct('<QQ')
_PLACE_BYTES = _PLACE.size


@value
class ChunkIndex:
    """
    Location and summary of a chunk.

    :param at: position in the file.
    :param size: size in bytes, including the message index that follows.
    :param epoch: identifies the opening of the stream during which the chunk was written.
    :param first: first offset covered; offsets up to `last` without a record were compacted.
    :param last: last offset covered.
    :param count: number of records.
    :param latest_ns: newest timestamp of the records.
    """

    at: int
    size: int
    epoch: int
    first: int
    last: int
    count: int
    earliest_ns: int
    latest_ns: int

    @property
    def end(self) -> int:
        """Return the file position after the chunk."""
        return self.at + self.size


def channels_of(records: Iterable[StreamRecord]) -> list[Channel]:
    """Return the distinct channels of records, in the order of their first use."""
    found: dict[Channel, None] = {}
    channel = None
    for each in records:
        # Hashing a channel is slow, and consecutive records usually share it.
        if each.channel is not channel:
            channel = each.channel
            found[channel] = None
    return list(found)


def encode(
    records: Sequence[StreamRecord],
    at: int,
    epoch: int,
    numbers: Mapping[Channel, int],
    new: Sequence[Channel],
    runs: Sequence[ProducerRun] = (),
    span: tuple[int, int] | None = None,
) -> bytearray:
    """
    Encode a chunk and its message index, in one pass over the records and into one buffer.

    :param records: at least one record, sorted by offset.
    :param at: position in the file.
    :param numbers: IDs of all channels in the file.
    :param new: channels that no earlier chunk has defined.
    :param runs: producer runs of the records.
    :param span: first and last offset covered; None uses those of the records.
    """
    definitions = b''.join(
        [mcap.schema(numbers[each], each) + mcap.channel(numbers[each], each) for each in new]
    )
    data, keys = bytearray(), bytearray()
    # For each channel: the times of its messages, and their positions after the definitions.
    indexes: dict[int, tuple[array[int], array[int]]] = {}
    channel: Channel | None = None
    for count, each in enumerate(records):
        if each.channel is not channel:
            channel = each.channel
            number = numbers[channel]
            times, places = indexes.setdefault(number, (array('Q'), array('Q')))
        if each.key or keys:
            if not keys:
                # The earlier records have empty keys.
                keys += bytes(count * _KEY.size)
            key = each.key.encode()
            keys += _KEY.pack(len(key)) + key
        times.append(each.time_ns)
        places.append(len(data))
        length = _MESSAGE_HEAD + len(each.data)
        sequence = each.offset & _SEQUENCE
        data += _MESSAGE.pack(5, length, number, sequence, each.time_ns, each.published_ns)
        data += each.data
    first, last = span or (records[0].offset, each.offset)
    named = [(run, run.producer.encode()) for run in runs]
    contents = b''.join(
        [_RUN.pack(run.offset - first, run.count, run.number, len(n)) + n for run, n in named]
    )
    head = _CONTENTS.pack(
        *(MARK, epoch, at, first, last, len(records), len(indexes), len(runs), bool(keys))
    )
    prefix = mcap.PREFIX.pack(Opcode.CONTENTS, len(head) + len(contents) + len(keys))
    keys[:0] = prefix + head + contents
    front = keys
    front += definitions
    shift, size = len(front), len(front) + len(data)
    front[:0] = _CHUNK.pack(
        *(Opcode.CHUNK, _CHUNK_HEAD - mcap.PREFIX.size + size),
        min([min(times) for times, _ in indexes.values()]),
        max([max(times) for times, _ in indexes.values()]),
        *(size, zlib.crc32(data, zlib.crc32(front)), 0, size),
    )
    data[:0] = front
    for number, (times, places) in indexes.items():
        length = len(times) * _PLACE_BYTES
        data += _INDEX.pack(Opcode.MESSAGE_INDEX, length + 6, number, length)
        for time_ns, place in zip(times, places, strict=True):
            data += _PLACE.pack(time_ns, place + shift)
    return data


def chunk_at(data: bytes | bytearray, at: int, place: int) -> ChunkIndex | None:
    """
    Return the chunk at index `at`, or None if it is missing, truncated or corrupt.

    :param place: expected position of the chunk in the file.
    """
    if len(data) - at < _HEAD.size:
        return None
    fields = _HEAD.unpack_from(data, at)
    opcode, length, earliest_ns, latest_ns, size, checksum, compression, stored = fields[:8]
    mark, epoch, written_at, first, last, count, channels = fields[10:17]
    whole = _CHUNK_HEAD + size + channels * _INDEX.size + count * _PLACE_BYTES
    body = at + _CHUNK_HEAD
    if (
        (opcode, mark, written_at, compression, stored) != (Opcode.CHUNK, MARK, place, 0, size)
        or length != size + _CHUNK_HEAD - mcap.PREFIX.size
        or size < _HEAD.size - _CHUNK_HEAD
        or not 0 < count <= last - first + 1
        or last > OFFSET_MAX
        or at + whole > len(data)
        or zlib.crc32(memoryview(data)[body : body + size]) != checksum
    ):
        return None
    return ChunkIndex(place, whole, epoch, first, last, count, earliest_ns, latest_ns)


def find(data: bytes, at: int, begin: int) -> ChunkIndex | None:
    """
    Return the next intact chunk from `at` on, or None if there is none.

    :param begin: file position of the first byte of `data`.
    """
    while (mark := data.find(MARK, at + _MARK_AT)) >= 0:
        at = mark - _MARK_AT
        found = chunk_at(data, at, begin + at)
        if found is not None:
            return found
        at += 1
    return None


def _parts(data: bytes, at: int) -> tuple[FieldReader, int, int]:
    """Return a reader for the runs and keys, and the start and end of the records after them."""
    head = _HEAD.unpack_from(data, at)
    end = at + _CHUNK_HEAD + head[4]
    begin = min(end, at + _MARK_AT + head[9])
    return FieldReader(data, at + _HEAD.size, begin), begin, end


def _runs(fields: FieldReader, first: int, count: int) -> list[ProducerRun]:
    found = []
    for _ in range(count):
        begin, records, number, size = _RUN.unpack(fields.bytes(_RUN.size))
        found.append(ProducerRun(fields.bytes(size).decode(), number, first + begin, records))
    return found


def runs_of(data: bytes, at: int) -> list[ProducerRun]:
    """Return the producer runs of an intact chunk."""
    _, _, _, first, last, _, _, count, _ = _CONTENTS.unpack_from(data, at + _MARK_AT)
    runs = _runs(_parts(data, at)[0], first, count) if count else []
    if any(run.offset > last for run in runs):
        raise ValueError('a run of records is outside its chunk')
    return runs


def define(data: bytes, at: int, definitions: Definitions) -> None:
    """Add the channels that an intact chunk defines to `definitions`."""
    definitions.read(data, *_parts(data, at)[1:])


def decode(
    data: bytes, at: int, channels: Mapping[int, Channel], begin: int = 0
) -> Sequence[StreamRecord]:
    """
    Validate an intact chunk and return its records, in the order of their offsets.

    The records of a large chunk are lazy.

    :param channels: all channels defined in the file up to this chunk.
    :param begin: offset of the first record to return.
    """
    if _HEAD.unpack_from(data, at)[4] <= UNPACKED_BYTES_MAX:
        return tuple(iterate(data, at, channels, begin))
    return LazyRecords(
        sum(1 for _ in _messages(data, at, begin)),
        lambda index: _records(data, channels, islice(_messages(data, at, begin), index, None)),
    )


def iterate(
    data: bytes, at: int, channels: Mapping[int, Channel], begin: int = 0
) -> Iterator[StreamRecord]:
    """Like `decode`, but validate only as far as the caller iterates."""
    return _records(data, channels, _messages(data, at, begin))


# Offset, time, publication time, start and end of the data, channel ID and key.
_Message = tuple[int, int, int, int, int, int, str]


def _records(
    data: bytes, channels: Mapping[int, Channel], messages: Iterable[_Message]
) -> Iterator[StreamRecord]:
    for offset, time_ns, published_ns, start, end, number, key in messages:
        channel = channels.get(number, UNKNOWN)
        yield StreamRecord(offset, time_ns, published_ns, data[start:end], channel, key)


def _messages(data: bytes, at: int, begin: int) -> Iterator[_Message]:
    _, _, _, first, last, count, _, runs, has_keys = _CONTENTS.unpack_from(data, at + _MARK_AT)
    fields, place, end = _parts(data, at)
    _runs(fields, first, runs)
    keys = map(fields.text, repeat(_KEY.size, count)) if has_keys else repeat('', count)
    place_max = end - _MESSAGE.size
    while place <= place_max and data[place] != Opcode.MESSAGE:
        place += mcap.PREFIX.size + mcap.PREFIX.unpack_from(data, place)[1]
    previous = -1
    unpack, head_bytes, prefix_bytes = _MESSAGE.unpack_from, _MESSAGE.size, mcap.PREFIX.size
    for key in keys:
        if place > place_max:
            raise ValueError('a record is missing')
        _, length, number, sequence, time_ns, published_ns = unpack(data, place)
        content = place + head_bytes
        place += prefix_bytes + length
        offset = first + ((sequence - first) & _SEQUENCE)
        if not (previous < offset <= last and content <= place <= end):
            raise ValueError('a record has an invalid offset or length')
        previous = offset
        if offset >= begin:
            yield offset, time_ns, published_ns, content, place, number, key


def message_indexes(data: bytes, chunk: ChunkIndex) -> list[tuple[int, int, int]]:
    """
    Return the channel ID, position and record count of each message index after a chunk.

    No checksum covers the indexes. The result is empty if they are damaged.
    """
    place = chunk.at + mcap.PREFIX.size + mcap.PREFIX.unpack_from(data, chunk.at)[1]
    found = []
    while place + _INDEX.size <= chunk.end:
        opcode, length, number, size = _INDEX.unpack_from(data, place)
        if (opcode, length) != (Opcode.MESSAGE_INDEX, size + 6):
            return []
        found.append((number, place, size // _PLACE_BYTES))
        place += _INDEX.size + size
    return found if place == chunk.end else []
