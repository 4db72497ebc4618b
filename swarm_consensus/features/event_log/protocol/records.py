"""Value types for writing to and reading from a stream."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from enum import IntEnum
from functools import partial
from itertools import islice, repeat

from swarm_consensus.core.base.values import value
from swarm_consensus.features.event_log.protocol.lazy_records import LazyRecords
from swarm_consensus.features.event_log.settings import StreamSettings

KEY_BYTES_MAX = 500
PRODUCER_CHARACTERS_MAX = 100
NUMBER_MAX = 2**63 - 1
# Larger offsets in a file or from a peer are invalid, so that appending never overflows.
OFFSET_MAX = 2**62
# Key in a channel's metadata.
QOS_KEY = 'offered_qos_profiles'
_QOS_COMMENT = f'# {QOS_KEY}: '.encode()


@value
class Channel:
    """
    Description of the records' data, in MCAP terms.

    :param topic: ROS topic that the records come from or can be replayed to.
    :param encoding: 'cdr' for serialized ROS messages, 'json', or '' for plain bytes.
    :param schema_name: message type, such as 'std_msgs/msg/String'; '' if unknown.
    :param schema_encoding: format of `schema`, such as 'ros2msg'.
    :param qos: QoS of the topic's publishers, as in rosbag2's `offered_qos_profiles`; '' if
        unknown.
    """

    topic: str
    encoding: str = ''
    schema_name: str = ''
    schema_encoding: str = ''
    schema: bytes = b''
    qos: str = ''


@value
class NewRecord:
    """
    A record to be written.

    :param key: subject of the record. A compacted stream keeps the newest record of each key, or
        none if that record is empty.
    :param published_ns: publication time since 1970; 0 uses the write time.
    """

    data: bytes
    channel: Channel
    key: str = ''
    published_ns: int = 0


class PackedRecords(LazyRecords[NewRecord]):
    """
    The records of a large request, which stay in its columns.

    :param data: the data of all records, concatenated.
    :param keys: one key for each record, or none.
    """

    def __init__(
        self, data: memoryview, sizes: Sequence[int], keys: Sequence[str], channel: Channel
    ) -> None:
        # A bound method would form a cycle, and keep the data until the next garbage collection.
        super().__init__(len(sizes), partial(unpack, data, sizes, keys, channel))
        self.sizes = sizes
        self.keys = keys


def unpack(
    data: memoryview, sizes: Sequence[int], keys: Sequence[str], channel: Channel, begin: int = 0
) -> Iterator[NewRecord]:
    """Yield the records in the columns of a request, from an index on."""
    at = sum(islice(sizes, begin))
    for size, key in islice(zip(sizes, keys or repeat(''), strict=False), begin, None):
        yield NewRecord(data[at : at + size].tobytes(), channel, key)
        at += size


def as_key(text: str) -> str:
    """Return as much of a text as a key can hold."""
    return text.encode()[:KEY_BYTES_MAX].decode(errors='ignore')


def sizes_and_keys(records: Sequence[NewRecord]) -> Iterable[tuple[int, str]]:
    """Return the data size and the key of each record, without unpacking the data."""
    if isinstance(records, PackedRecords):
        return zip(records.sizes, records.keys or repeat(''), strict=False)
    return [(len(record.data), record.key) for record in records]


@value
class RecordAppend:
    """
    Records from one producer that are written atomically.

    :param producer: name of the producer; '' disables deduplication.
    :param number: sequence number of the first record. A producer's numbers only increase, so a
        record at or below the last number is skipped as a duplicate.
    """

    records: Sequence[NewRecord]
    producer: str = ''
    number: int = 0


@value
class Appended:
    """
    Result of an append.

    :param offset: offset of the first record; -1 if it was written too long ago to be known.
    :param repeated: number of records that were duplicates.
    """

    offset: int
    repeated: int = 0

    def end(self, count: int) -> int:
        """Return the offset after `count` records, or 0 if it is unknown."""
        # Other records may lie between the duplicates and the new records.
        together = self.offset >= 0 and self.repeated in (0, count)
        return self.offset + count if together else 0


@value
class StreamRecord:
    """
    A record of a stream.

    :param time_ns: write time since 1970.
    :param published_ns: publication time.
    """

    offset: int
    time_ns: int
    published_ns: int
    data: bytes
    channel: Channel
    key: str = ''


class Reason(IntEnum):
    """Reason why records are missing."""

    EXPIRED = 1  # the stream now starts after them
    COMPACTED = 2  # a newer record with the same key exists
    DAMAGED = 3  # the data was lost on disk

    @property
    def text(self) -> str:
        """Return a human-readable description."""
        return _REASONS[self]


_REASONS = {
    Reason.EXPIRED: 'removed by the age or size limit, or lost with a replaced disk',
    Reason.COMPACTED: 'compacted: newer records have the same keys',
    Reason.DAMAGED: 'the disk of the robot has lost them',
}


@value
class Missing:
    """
    A range of records that no longer exist.

    :param first: offset of the first missing record.
    :param end: offset after the last missing record.
    :param count: number of missing records in the range.
    """

    reason: Reason
    first: int
    end: int
    count: int


@value
class StreamPage:
    """
    A page of records read from a stream.

    :param next: offset at which to continue reading.
    :param end: offset of the next record to be written.
    :param missing: records in this page's range that no longer exist.
    """

    records: tuple[StreamRecord, ...]
    next: int
    end: int
    missing: tuple[Missing, ...] = ()


def refusal_reason(append: RecordAppend, settings: StreamSettings) -> str:
    """Return why a stream refuses the records and how to fix it, or '' if it accepts them."""
    if not append.records:
        return 'there is no record to write'
    if len(append.producer) > PRODUCER_CHARACTERS_MAX:
        return f'the name of a producer has at most {PRODUCER_CHARACTERS_MAX} characters'
    if not 0 <= append.number <= NUMBER_MAX - len(append.records):
        return f'number is {append.number}, give 0 to {NUMBER_MAX - len(append.records)}'
    if append.number and not append.producer:
        return "number is a producer's sequence number; set producer too"
    for place, (size, key) in enumerate(sizes_and_keys(append.records)):
        if size > settings.record_bytes_max:
            return (
                f'record {place + 1} of {len(append.records)} has {size:,} bytes, and this stream '
                f'takes {settings.record_bytes_max:,}; write less, or raise record_bytes_max'
            )
        if key and len(key.encode(errors='replace')) > KEY_BYTES_MAX:
            return f'the key of record {place + 1} has more than {KEY_BYTES_MAX} bytes'
        if settings.compacted and not key:
            return (
                f'record {place + 1} has no key, and this stream keeps the newest record of each '
                'key; give it one'
            )
    return ''


def join_qos(channel: Channel) -> bytes:
    """
    Return the schema of a channel, with its QoS as a comment in the first line.

    The comment is stored with the schema, and reaches the copies in the message StreamChannel.
    """
    comment = _QOS_COMMENT + channel.qos.encode() + b'\n' if channel.qos else b''
    return comment + channel.schema


def split_qos(data: bytes) -> tuple[bytes, str]:
    """Return the schema and the QoS in the result of `join_qos`."""
    if not data.startswith(_QOS_COMMENT):
        return data, ''
    qos, _, rest = data.removeprefix(_QOS_COMMENT).partition(b'\n')
    return rest, qos.decode()
