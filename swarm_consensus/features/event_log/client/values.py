"""Result types of the event log client."""

from __future__ import annotations

from collections.abc import Sequence
import json
from typing import Any

from rclpy.serialization import deserialize_message

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Answer, Outcome, content
from swarm_consensus.core.loop.values.client_errors import SwarmClientError
from swarm_consensus.core.ros.definitions import message_type
from swarm_consensus.features.event_log.channel import AppendRecordsResponse
from swarm_consensus.features.event_log.protocol.records import Missing, StreamRecord
from swarm_consensus.srv import AppendRecords


@value
class LogRecord:
    """
    A record of a stream.

    :param offset: position in the stream.
    :param time_ns: when it was written, ns since 1970.
    :param published_ns: when it was published, ns since 1970.
    :param data: the payload as written.
    :param key: record key; '' if there is none.
    :param topic: topic from which it was captured, or under which tools display it.
    :param encoding: 'cdr' for ROS messages, 'json', or '' for plain bytes.
    :param type: ROS message type, such as 'std_msgs/msg/String'.
    :param qos: publisher QoS, in the format of rosbag2's `offered_qos_profiles`; '' if unknown.
    """

    offset: int
    time_ns: int
    published_ns: int
    data: bytes
    key: str
    topic: str
    encoding: str
    type: str
    qos: str = ''

    @property
    def value(self) -> Any:
        """
        Return the decoded ROS message or JSON value, or else the raw bytes.

        :raises ValueError: the type is not installed, or the data is not valid JSON.
        """
        if self.encoding == 'cdr':
            return deserialize_message(self.data, message_type(self.type))
        return json.loads(self.data) if self.encoding == 'json' else self.data


@value
class AppendedRecords(Outcome):
    """
    The result of an append.

    :param status: DECIDED if all records are stored on disk.
    :param offset: offset of the first record; -1 if it was written too long ago to be known.
    :param repeated: number of duplicate records that were already stored.
    """

    _asked = 'an append'

    status: Status
    reason: str
    offset: int = -1
    repeated: int = 0


@content('records')
@value
class LogPage(Answer):
    """
    One page of records from a stream.

    :param status: DECIDED if the stream was read.
    :param next: offset at which to continue reading.
    :param end: offset of the next record to be written.
    :param missing: `Missing` ranges of records within this page.
    """

    _asked = 'a stream'

    status: Status
    reason: str
    records: tuple[LogRecord, ...] = ()
    next: int = 0
    end: int = 0
    missing: tuple[Missing, ...] = ()


@value
class StreamInfo:
    """
    A stream of a robot.

    :param start: offset of the oldest record.
    :param end: offset of the next record to be written.
    :param size: size on disk, bytes.
    :param topic: topic captured into the stream; '' if there is none.
    """

    name: str
    start: int
    end: int
    size: int
    topic: str


@content('streams')
@value
class StreamList(Answer):
    """
    The streams of a robot.

    :param streams: one `StreamInfo` per stream.
    """

    _asked = 'the streams'

    status: Status
    reason: str
    streams: tuple[StreamInfo, ...] = ()


def keys_of(key: str | Sequence[str], count: int) -> list[str]:
    """
    Return one key for each of `count` records, or [] if they have no keys.

    :raises ValueError: the number of keys differs from `count`.
    """
    keys = [key] if isinstance(key, str) else list(key)
    if any(keys) and len(keys) != count:
        raise ValueError(f'there are {len(keys)} keys for {count} records')
    return keys if any(keys) else []


def record_from(record: StreamRecord) -> LogRecord:
    """Convert an internal record to a `LogRecord`."""
    channel = record.channel
    return LogRecord(
        *(record.offset, record.time_ns, record.published_ns, record.data, record.key),
        *(channel.topic, channel.encoding, channel.schema_name, channel.qos),
    )


def appended_from(response: AppendRecords.Response | AppendRecordsResponse) -> AppendedRecords:
    """Convert an `AppendRecords` response to its result."""
    return AppendedRecords(
        Status(response.status), response.reason, response.offset, response.repeated
    )


class RecordsGoneError(SwarmClientError):
    """
    Raised during iteration when the next records of a stream no longer exist.

    Continuing the iteration yields the records after the gap.

    :param missing: the missing range and the reason.
    """

    def __init__(self, stream: str, missing: Missing) -> None:
        super().__init__(
            f'stream {stream}: records {missing.first} to {missing.end - 1} are gone: '
            f'{missing.reason.text}'
        )
        self.missing = missing
