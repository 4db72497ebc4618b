"""
Chunks: the records of one write, stored as one MCAP chunk with one checksum.

A private record before the messages, which other readers skip, holds what MCAP cannot: offsets,
keys and producers. A chunk is therefore atomic. It also stores its own file position, so it can be
found after corrupt data, and a copy inside a message payload is not mistaken for it.
"""

from __future__ import annotations

from array import array
from collections.abc import Mapping, Sequence
import struct
import sys
import zlib

from swarm_consensus.core.base.values import value
from swarm_consensus.features.event_log.protocol import mcap
from swarm_consensus.features.event_log.protocol.mcap import Definitions, Opcode
from swarm_consensus.features.event_log.protocol.producers import ProducerRun
from swarm_consensus.features.event_log.protocol.records import Channel, StreamRecord

MARK = b'\x9e\xc3swarm\x01'
# Fallback for records whose channel was defined in a corrupt chunk of an unindexed file.
UNKNOWN = Channel('')
# Opcode, length, first and last time, size, checksum, no compression, size. Then our record:
# opcode, length, mark, epoch, file position, first and last offset, counts of messages, channels
# and runs, and a has-keys flag.
_HEAD = struct.Struct('<BQQQQIIQBQ8sIQQQIHHB')
_CHUNK_HEAD = 49
_MARK_AT = 58
_CONTENTS_HEAD = _HEAD.size - _MARK_AT
_CONTENTS = struct.Struct('<8sIQQQIHHB')
_RUN = struct.Struct('<IIQH')
_KEY = struct.Struct('<H')
_MESSAGE = struct.Struct('<BQHIQQ')
_MESSAGE_HEAD = 22
_INDEX = struct.Struct('<BQHI')
_CHUNK = struct.Struct('<BQQQQIIQ')
_SEQUENCE = 0xFFFFFFFF
# Size of a message index entry: timestamp and position.
_PLACE_BYTES = 16


@value
class ChunkIndex:
    """
    Location and summary of a chunk.

    :param at: position in the file.
    :param size: size in bytes, including the message index that follows.
    :param epoch: identifies the opening of the stream during which the chunk was written.
    :param first: first offset covered; offsets up to `last` without a record were compacted.
    :param last: last offset covered.
    :param latest_ns: newest timestamp of the records.
    """

    at: int
    size: int
    epoch: int
    first: int
    last: int
    earliest_ns: int
    latest_ns: int

    @property
    def end(self) -> int:
        """Return the file position after the chunk."""
        return self.at + self.size


def encode(
    records: Sequence[StreamRecord],
    at: int,
    epoch: int,
    numbers: Mapping[Channel, int],
    new: Sequence[Channel],
    runs: Sequence[ProducerRun] = (),
    span: tuple[int, int] | None = None,
) -> bytes:
    """
    Encode a chunk and its message index.

    :param records: at least one record, sorted by offset.
    :param at: position in the file.
    :param numbers: IDs of all channels in the file.
    :param new: channels that no earlier chunk has defined.
    :param runs: producer runs of the records.
    :param span: first and last offset covered; None uses those of the records.
    """
    first, last = span or (records[0].offset, records[-1].offset)
    parts = [mcap.schema(numbers[each], each) + mcap.channel(numbers[each], each) for each in new]
    keys = _keys_of(records)
    named = [(run, run.producer.encode()) for run in runs]
    contents = b''.join(
        [_RUN.pack(run.offset - first, run.count, run.number, len(n)) + n for run, n in named]
    )
    size = _CONTENTS.size + len(contents) + len(keys)
    place = mcap.PREFIX.size + size + sum(map(len, parts))
    indexes: dict[int, array[int]] = {}
    channel: Channel | None = None
    number = 0
    index: array[int] = array('Q')
    for each in records:
        if each.channel is not channel:
            channel = each.channel
            number = numbers[channel]
            index = indexes.setdefault(number, array('Q'))
        data, time_ns = each.data, each.time_ns
        index.append(time_ns)
        index.append(place)
        length = _MESSAGE_HEAD + len(data)
        sequence = each.offset & _SEQUENCE
        parts.append(_MESSAGE.pack(5, length, number, sequence, time_ns, each.published_ns))
        parts.append(data)
        place += mcap.PREFIX.size + length
    head = _CONTENTS.pack(
        *(MARK, epoch, at, first, last, len(records), len(indexes), len(runs), bool(keys))
    )
    body = b''.join([mcap.PREFIX.pack(Opcode.CONTENTS, size), head, contents, keys, *parts])
    times = [each.time_ns for each in records]
    length = _CHUNK_HEAD - mcap.PREFIX.size + len(body)
    checksum = zlib.crc32(body)
    start = _CHUNK.pack(
        *(Opcode.CHUNK, length, min(times), max(times), len(body), checksum, 0, len(body))
    )
    return b''.join([start, body, *(_index(*each) for each in indexes.items())])


def _index(number: int, places: array[int]) -> bytes:
    if sys.byteorder == 'big':
        places.byteswap()
    content = places.tobytes()
    return _INDEX.pack(Opcode.MESSAGE_INDEX, len(content) + 6, number, len(content)) + content


def _keys_of(records: Sequence[StreamRecord]) -> bytes:
    if not any(each.key for each in records):
        return b''
    keys = [each.key.encode() for each in records]
    return b''.join([_KEY.pack(len(key)) + key for key in keys])


def chunk_at(data: bytes, at: int, place: int) -> ChunkIndex | None:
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
        or at + whole > len(data)
        or zlib.crc32(memoryview(data)[body : body + size]) != checksum
    ):
        return None
    return ChunkIndex(place, whole, epoch, first, last, earliest_ns, latest_ns)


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


def _contents(data: bytes, at: int) -> tuple[int, int, int, int, bool]:
    """Return the first run's position, first offset, message and run counts, and key flag."""
    _, _, _, first, _, count, _, runs, keys = _CONTENTS.unpack_from(data, at + _MARK_AT)
    return at + _MARK_AT + _CONTENTS_HEAD, first, count, runs, bool(keys)


def runs_of(data: bytes, at: int) -> list[ProducerRun]:
    """Return the producer runs of an intact chunk."""
    place, first, _, count, _ = _contents(data, at)
    found = []
    for _ in range(count):
        begin, records, number, size = _RUN.unpack_from(data, place)
        place += _RUN.size + size
        name = data[place - size : place].decode()
        found.append(ProducerRun(name, number, first + begin, records))
    return found


def define(data: bytes, at: int, definitions: Definitions) -> None:
    """Add the channels that an intact chunk defines to `definitions`."""
    size = mcap.PREFIX.unpack_from(data, at + _CHUNK_HEAD)[1]
    definitions.read(data, at + _CHUNK_HEAD + mcap.PREFIX.size + size, len(data))


def decode(
    data: bytes, at: int, channels: Mapping[int, Channel], begin: int = 0
) -> list[StreamRecord]:
    """
    Return the records of an intact chunk.

    :param channels: all channels defined in the file up to this chunk.
    :param begin: offset of the first record to return.
    """
    place, first, count, runs, has_keys = _contents(data, at)
    for _ in range(runs):
        place += _RUN.size + _RUN.unpack_from(data, place)[3]
    keys = ['']
    if has_keys:
        keys = []
        for _ in range(count):
            (size,) = _KEY.unpack_from(data, place)
            place += _KEY.size + size
            keys.append(data[place - size : place].decode())
    else:
        keys *= count
    while data[place] != Opcode.MESSAGE:
        place += mcap.PREFIX.size + mcap.PREFIX.unpack_from(data, place)[1]
    found = []
    for key in keys:
        _, length, number, sequence, time_ns, published_ns = _MESSAGE.unpack_from(data, place)
        content = place + _MESSAGE.size
        place += mcap.PREFIX.size + length
        offset = first + ((sequence - first) & _SEQUENCE)
        if offset >= begin:
            channel = channels.get(number, UNKNOWN)
            found.append(
                StreamRecord(offset, time_ns, published_ns, data[content:place], channel, key)
            )
    return found
