"""
Batches: parts of a stream serialized for transfer to another robot.

A batch is encoded as a segment with one chunk, including its checksums.
"""

from __future__ import annotations

from collections.abc import Sequence
import struct
import zlib

from swarm_consensus.core.base.values import value
from swarm_consensus.features.event_log.protocol import chunks, segments
from swarm_consensus.features.event_log.protocol.mcap import CHANNELS_MAX, Definitions
from swarm_consensus.features.event_log.protocol.producers import ProducerRun
from swarm_consensus.features.event_log.protocol.records import StreamRecord
from swarm_consensus.features.event_log.protocol.segments import Origin


class BatchError(ValueError):
    """The received data is not a valid batch."""


@value
class RecordBatch:
    """
    A part of a stream.

    :param first: start offset. Earlier records that were not received no longer exist.
    :param end: end offset (exclusive). Offsets in the range without a record were compacted.
    :param records: the records; at least one.
    :param runs: producer runs of the records.
    :param before: earlier producer runs, if the batch starts a segment.
    """

    first: int
    end: int
    records: Sequence[StreamRecord]
    runs: tuple[ProducerRun, ...] = ()
    before: tuple[ProducerRun, ...] = ()


def checksum_of(record: StreamRecord) -> int:
    """Return the non-zero checksum used to compare a record between robots."""
    head = struct.pack('<QQQ', record.offset, record.time_ns, record.published_ns)
    return zlib.crc32(record.data, zlib.crc32(record.key.encode(), zlib.crc32(head))) or 1


def runs_from(runs: list[ProducerRun], offset: int) -> list[ProducerRun]:
    """Return the runs trimmed to start at an offset."""
    found = []
    for run in runs:
        past = max(0, offset - run.offset)
        if past < run.count:
            found.append(
                ProducerRun(run.producer, run.number + past, run.offset + past, run.count - past)
            )
    return found


def encode(batch: RecordBatch, stream: str) -> bytearray:
    """Serialize a batch."""
    head = segments.begin(Origin(0, batch.first, batch.end, 0, batch.before), stream, '')
    new = chunks.channels_of(batch.records)
    numbers = {channel: place + 1 for place, channel in enumerate(new)}
    span = (batch.first, batch.end - 1)
    data = chunks.encode(batch.records, len(head), 0, numbers, new, batch.runs, span)
    data[:0] = head
    return data


def decode(data: bytes) -> RecordBatch:
    """
    Deserialize a batch.

    :raises BatchError: the data is not a batch or is corrupt.
    """
    try:
        return _decoded(data)
    except ValueError as error:
        raise BatchError(f'the batch is damaged: {error}') from None


def _decoded(data: bytes) -> RecordBatch:
    found = segments.read_origin(data)
    chunk = None if found is None else chunks.chunk_at(data, found[1], found[1])
    if found is None or chunk is None:
        raise ValueError('the checksums of the batch are wrong')
    origin, at = found
    if (origin.first, origin.end) != (chunk.first, chunk.last + 1):
        raise ValueError('the records of the batch do not match its header')
    definitions = Definitions()
    chunks.define(data, at, definitions)
    if len(definitions.channels) > CHANNELS_MAX:
        raise ValueError('the batch has too many channels')
    records = chunks.decode(data, at, definitions.channels)
    runs = chunks.runs_of(data, at)
    return RecordBatch(origin.first, origin.end, records, tuple(runs), origin.runs)
