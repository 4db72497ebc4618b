"""Conversions between event log records and service messages."""

from __future__ import annotations

from array import array
from collections.abc import Sequence
from itertools import accumulate

from swarm_consensus.core.base.size_limits import SizeLimit
from swarm_consensus.core.ros.definitions import definition
from swarm_consensus.features.event_log.protocol.records import (
    Channel,
    Missing,
    NewRecord,
    Reason,
    RecordAppend,
    StreamPage,
    StreamRecord,
    join_qos,
    split_qos,
)
from swarm_consensus.msg import MissingRecords, StreamChannel
from swarm_consensus.srv import AppendRecords, ReadRecords

# As much as a stream keeps by default, and four times the largest record.
APPEND = SizeLimit(64 << 20, 'bytes of data and keys', 'write the records in several appends')


def parts_of(data: bytes, sizes: Sequence[int]) -> list[bytes]:
    """
    Return the data of each record.

    :raises ValueError: the sizes do not add up to the data.
    """
    ends = list(accumulate(sizes))
    if (ends[-1] if ends else 0) != len(data):
        raise ValueError(f'sizes add up to {sum(sizes):,} bytes, and data has {len(data):,}')
    return [data[end - size : end] for end, size in zip(ends, sizes, strict=True)]


def append_bytes(request: AppendRecords.Request) -> int:
    """Return the size of an append as a whole: the data and keys of all its records."""
    return len(request.data) + sum([len(key.encode()) for key in request.keys])


def append_from_request(request: AppendRecords.Request) -> RecordAppend:
    """
    Convert an `AppendRecords` request to an append.

    :raises ValueError: it is too large, or its fields contradict each other.
    """
    if (size := append_bytes(request)) > APPEND.maximum:
        raise ValueError(APPEND.exceeded('the append', size))
    parts = parts_of(request.data.tobytes(), request.sizes)
    keys = request.keys or [''] * len(parts)
    if len(keys) != len(parts):
        raise ValueError(f'there are {len(keys)} keys for {len(parts)} records; give one for each')
    channel = channel_of(request.topic or f'/{request.stream}', request.encoding, request.type)
    records = [NewRecord(data, channel, key) for data, key in zip(parts, keys, strict=True)]
    return RecordAppend(tuple(records), request.producer, request.number)


def channel_of(topic: str, encoding: str, kind: str, qos: str = '') -> Channel:
    """
    Return the channel that describes the records' topic, encoding and type.

    :raises ValueError: the message type is not installed.
    """
    if encoding != 'cdr':
        return Channel(topic, encoding, kind)
    try:
        return Channel(topic, encoding, kind, 'ros2msg', definition(kind).encode(), qos)
    except OSError as error:
        raise ValueError(
            f"'{kind}' is no type of messages that this robot knows: {error}"
        ) from None


def fill_read_response(response: ReadRecords.Response, page: StreamPage) -> None:
    """Write a page into a `ReadRecords` response."""
    records = page.records
    channels = list(dict.fromkeys([record.channel for record in records]))
    places = {channel: place for place, channel in enumerate(channels)}
    response.next, response.end = page.next, page.end
    response.offsets = array('Q', [record.offset for record in records])
    response.times = array('q', [record.time_ns for record in records])
    response.published = array('q', [record.published_ns for record in records])
    response.channels = array('H', [places[record.channel] for record in records])
    response.sizes = array('I', [len(record.data) for record in records])
    response.data = array('B', b''.join([record.data for record in records]))
    if any(record.key for record in records):
        response.keys = [record.key for record in records]
    response.kinds = [
        StreamChannel(
            topic=channel.topic,
            encoding=channel.encoding,
            type=channel.schema_name,
            definition=join_qos(channel).decode(errors='replace'),
        )
        for channel in channels
    ]
    response.missing = [
        MissingRecords(reason=int(x.reason), first=x.first, end=x.end, count=x.count)
        for x in page.missing
    ]


def page_from_response(response: ReadRecords.Response) -> StreamPage:
    """
    Return the page in a response.

    :raises ValueError: a reason is unknown to this release, or the fields are inconsistent.
    """
    channels = [
        Channel(
            *(x.topic, x.encoding, x.type, 'ros2msg' if x.definition else ''),
            *split_qos(x.definition.encode()),
        )
        for x in response.kinds
    ]
    parts = parts_of(response.data.tobytes(), response.sizes)
    keys = response.keys or [''] * len(parts)
    fields = zip(
        *(response.offsets, response.times, response.published, parts, response.channels, keys),
        strict=True,
    )
    records = [
        StreamRecord(offset, time_ns, published_ns, data, channels[channel], key)
        for offset, time_ns, published_ns, data, channel, key in fields
    ]
    missing = [Missing(Reason(x.reason), x.first, x.end, x.count) for x in response.missing]
    return StreamPage(tuple(records), response.next, response.end, tuple(missing))
