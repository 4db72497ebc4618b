"""
Segments of the event log, as a file on the disk and as a batch from another robot.

A stream raises only `StreamError`, reads offsets in order, and keeps what it has acknowledged. A
batch is refused with `BatchError`, or survives being encoded, stored and read again. Bit 0 of the
first byte selects a batch; bit 1 leaves the checksums as they are.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from random import Random
import struct
import zlib

from fuzz.files import MemoryFiles
from swarm_consensus.features.event_log.protocol import batches, chunks, mcap, segments
from swarm_consensus.features.event_log.protocol.records import (
    Channel,
    NewRecord,
    RecordAppend,
    StreamRecord,
)
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store.errors import StreamError
from swarm_consensus.features.event_log.store.stream import Stream

_BATCH, _UNREPAIRED = 1, 2
_NOW_NS = 10**18
_TYPED = Channel('/a', 'cdr', 'a/msg/A', 'ros2msg', b'int8 a', 'qos')
_NEW = RecordAppend((NewRecord(b'new', Channel('/new'), 'key'),))
# Opcode, length, two times, size, checksum, compression, size; then the start of our record.
_CHUNK = struct.Struct('<BQQQQIIQ')
_MARK_AT, _POSITION_AT = 58, 70


def _open(files: MemoryFiles) -> Stream:
    return Stream(files, 's', StreamSettings())


def seeds() -> Iterator[bytes]:
    """Yield a growing segment, a closed one, and batches."""
    stream = _open(files := MemoryFiles())
    records = (NewRecord(b'one', _TYPED, 'k'), NewRecord(b'{}', Channel('/b', 'json')))
    for append in (RecordAppend(records, 'p', 1), RecordAppend(records[:1])):
        stream.append([append], _NOW_NS)
        yield b'\0' + files[segments.name_of(0)]
    for offset in range(3):
        batch = stream.batch(offset, 1 << 20)
        assert batch is not None
        yield bytes([_BATCH]) + batches.encode(batch, 's')
    stream.close()
    yield from (bytes([mode]) + files[segments.name_of(0)] for mode in (0, _UNREPAIRED))
    stream = _open(files)
    stream.skip(5)
    stream.append([_NEW], _NOW_NS)
    yield b'\0' + files[segments.name_of(5)]


def mutate(data: bytes, random: Random, mutate_bytes: Callable[[bytes], bytes]) -> bytes:
    """Overwrite a number in place, since an insertion moves all later records."""
    size = random.choice((1, 2, 4, 8))
    at = random.randrange(max(1, len(data) - size))
    old = int.from_bytes(data[at : at + size], 'little')
    new = random.choice((0, 1, -1, -2, 1 << (8 * size - 1), old + 1, old - 1, old + 16, old * 2))
    return data[:at] + (new % (1 << 8 * size)).to_bytes(size, 'little') + data[at + size :]


def _repaired(damaged: bytes) -> bytes:
    """Return a segment with the checksums and redundant sizes that fit its content."""
    data = bytearray(damaged)
    with suppress(struct.error):
        at = len(mcap.MAGIC)
        while at < len(data):
            opcode, size = mcap.PREFIX.unpack_from(data, at)
            at += mcap.PREFIX.size
            if opcode == mcap.Opcode.ORIGIN:
                struct.pack_into('<I', data, at, zlib.crc32(data[at + 4 : at + size]))
                break
            at += size
        mark = _MARK_AT - 1
        while (mark := data.find(chunks.MARK, mark + 1)) >= 0:
            at = mark - _MARK_AT
            opcode, _, earliest, latest, size, *_ = _CHUNK.unpack_from(data, at)
            struct.pack_into('<Q', data, at + _POSITION_AT, at)
            checksum = zlib.crc32(data[at + _CHUNK.size : at + _CHUNK.size + size])
            length = size + _CHUNK.size - mcap.PREFIX.size
            _CHUNK.pack_into(data, at, opcode, length, earliest, latest, size, checksum, 0, size)
    if data.endswith(mcap.MAGIC) and len(data) >= len(mcap.END):
        (start,) = struct.unpack_from('<Q', data, -28)
        struct.pack_into('<I', data, -12, zlib.crc32(data[start:-12]))
    return bytes(data)


def _all_records(stream: Stream) -> list[StreamRecord]:
    found: list[StreamRecord] = []
    offset = 0
    while offset < stream.end:
        page = stream.read(offset, 2)
        offsets = [offset - 1, *(record.offset for record in page.records), page.next]
        assert offsets == sorted(set(offsets)) and offset < page.next <= stream.end, offsets
        found += page.records
        offset = page.next
    return found


def _use(files: MemoryFiles) -> None:
    """Open a stream, read it, append to it and open it again."""
    try:
        stream = _open(files)
        before = _all_records(stream)
        stream.find(_NOW_NS)
        if batch := stream.batch(0, 1 << 20):
            batches.encode(batch, 's')
        (appended,) = stream.append([_NEW], _NOW_NS)
        stream.close()
    except StreamError:
        return
    *old, new = _all_records(_open(files))
    assert (new.offset, new.data) == (appended.offset, b'new')
    assert [(each.offset, each.data) for each in old] == [(x.offset, x.data) for x in before]


def run(data: bytes) -> None:
    """Use one segment."""
    if not data:
        return
    mode, data = data[0], data[1:] if data[0] & _UNREPAIRED else _repaired(data[1:])
    if not mode & _BATCH:
        _use(MemoryFiles({segments.name_of(0): data}))
        return
    try:
        batch = batches.decode(data)
    except batches.BatchError:
        return
    assert batches.decode(bytes(batches.encode(batch, 's'))) == batch
    stream = _open(files := MemoryFiles())
    stream.copy(batch, _NOW_NS)
    stream.close()
    assert _all_records(_open(files)) == list(batch.records)
    _use(files)
