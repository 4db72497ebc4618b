"""
Conversions between event log records and the requests and responses of the services.

A function that reads a request or a response accepts the ROS message and the value (`channel.py`).
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import accumulate
from typing import TypeAlias

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.convert import stamp_from_ns, stamp_to_ns
from swarm_consensus.core.ros.definitions import definition
from swarm_consensus.core.ros.same_fields import from_message, to_message
from swarm_consensus.features.event_log.channel import (
    APPEND,
    AppendRecordsRequest,
    ListedChannel,
    ReadRecordsRequest,
    ReadRecordsResponse,
    append_bytes,
)
from swarm_consensus.features.event_log.protocol.lazy_records import UNPACKED_BYTES_MAX
from swarm_consensus.features.event_log.protocol.records import (
    Channel,
    Missing,
    PackedRecords,
    Reason,
    RecordAppend,
    StreamPage,
    StreamRecord,
    join_qos,
    split_qos,
    unpack,
)
from swarm_consensus.msg import MissingRecords, StreamChannel, StreamState
from swarm_consensus.srv import AppendRecords, ReadRecords

# Size of a record on the disk, without its data.
_RECORD_OVERHEAD_BYTES = 47

AnyAppendRequest: TypeAlias = AppendRecords.Request | AppendRecordsRequest
AnyReadResponse: TypeAlias = ReadRecords.Response | ReadRecordsResponse


def parts_of(data: bytes, sizes: Sequence[int]) -> list[bytes]:
    """
    Return the data of each record.

    :raises ValueError: the sizes do not add up to the data.
    """
    _check_sizes(len(data), sizes)
    return [data[end - size : end] for end, size in zip(accumulate(sizes), sizes, strict=True)]


def _check_sizes(data_bytes: int, sizes: Sequence[int]) -> None:
    if sum(sizes) != data_bytes:
        raise ValueError(f'sizes add up to {sum(sizes):,} bytes, and data has {data_bytes:,}')


def append_from_request(request: AnyAppendRequest) -> RecordAppend:
    """
    Convert an `AppendRecords` request to an append.

    :raises ValueError: it is too large, or its fields contradict each other.
    """
    if (size := append_bytes(request.data, request.keys)) > APPEND.maximum:
        raise ValueError(APPEND.exceeded('the append', size))
    data, sizes, keys = memoryview(request.data), request.sizes, request.keys
    _check_sizes(len(data), sizes)
    if keys and len(keys) != len(sizes):
        raise ValueError(f'there are {len(keys)} keys for {len(sizes)} records; give one for each')
    channel = channel_of(request.topic or f'/{request.stream}', request.encoding, request.type)
    is_small = size + len(sizes) * _RECORD_OVERHEAD_BYTES <= UNPACKED_BYTES_MAX
    columns = data, sizes, keys, channel
    records = tuple(unpack(*columns)) if is_small else PackedRecords(*columns)
    return RecordAppend(records, request.producer, request.number)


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
        raise ValueError(f"'{kind}' is not a message type that this robot knows: {error}") from None


def read_to_message(request: ReadRecordsRequest) -> ReadRecords.Request:
    """Convert a read to the request of the service."""
    return to_message(ReadRecords.Request(), request, time=stamp_from_ns(request.time_ns))


def read_from_message(message: ReadRecords.Request) -> ReadRecordsRequest:
    """Convert the request of the service to a read."""
    return from_message(ReadRecordsRequest, message, time_ns=stamp_to_ns(message.time))


def response_from_page(page: StreamPage) -> ReadRecordsResponse:
    """Return the response that carries a page."""
    records = page.records
    channels = list(dict.fromkeys([record.channel for record in records]))
    places = {channel: place for place, channel in enumerate(channels)}
    keys = tuple([record.key for record in records])
    return ReadRecordsResponse(
        *(Status.DECIDED, '', page.next, page.end),
        offsets=tuple([record.offset for record in records]),
        times=tuple([record.time_ns for record in records]),
        published=tuple([record.published_ns for record in records]),
        channels=tuple([places[record.channel] for record in records]),
        sizes=tuple([len(record.data) for record in records]),
        keys=keys if any(keys) else (),
        data=b''.join([record.data for record in records]),
        kinds=tuple(
            ListedChannel(x.topic, x.encoding, x.schema_name, join_qos(x).decode(errors='replace'))
            for x in channels
        ),
        missing=page.missing,
    )


def fill_read_response(
    message: ReadRecords.Response, response: ReadRecordsResponse
) -> ReadRecords.Response:
    """Write a response into the message of the service, and return the message."""
    return to_message(
        message,
        response,
        kinds=[to_message(StreamChannel(), each) for each in response.kinds],
        missing=[to_message(MissingRecords(), each) for each in response.missing],
        streams=[to_message(StreamState(), each) for each in response.streams],
    )


def page_from_response(response: AnyReadResponse) -> StreamPage:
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
    parts = parts_of(bytes(response.data), response.sizes)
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
