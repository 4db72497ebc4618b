"""What the event log answers."""

from __future__ import annotations

from collections.abc import Sequence
import json
from typing import Any

from rclpy.serialization import deserialize_message

from swarm_consensus.client.answers import Answer, Outcome
from swarm_consensus.decision.types import Status
from swarm_consensus.nodes.definitions import message_type
from swarm_consensus.protocols.event_log.records import Missing, Record
from swarm_consensus.protocols.values import value
from swarm_consensus.srv import AppendRecords


@value
class LogRecord:
    """
    A record of a stream.

    :param offset: its place in the stream.
    :param time_ns: when it was written, ns since 1970.
    :param published_ns: when it was published, ns since 1970.
    :param data: as they were written.
    :param key: what it is about; '': it has none.
    :param topic: from which it was captured, or under which tools show it.
    :param encoding: 'cdr' for ROS messages, 'json', or '' for plain bytes.
    :param type: of ROS messages, as 'std_msgs/msg/String'.
    :param qos: of the topic's publishers, as rosbag2's `offered_qos_profiles`; '': unknown.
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
        Return the ROS message or the JSON value that was written; else the bytes.

        :raises ValueError: the type is not installed here, or the data are no JSON.
        """
        if self.encoding == 'cdr':
            return deserialize_message(self.data, message_type(self.type))
        return json.loads(self.data) if self.encoding == 'json' else self.data


@value
class AppendedRecords(Outcome):
    """
    The result of an append.

    :param status: DECIDED if all records are there, and on the disk.
    :param offset: of the first record; -1: not known, as it was written long ago.
    :param repeated: how many of them were there already.
    """

    _asked = 'an append'

    status: Status
    reason: str
    offset: int = -1
    repeated: int = 0


@value
class LogPage(Answer):
    """
    A part of a stream.

    :param status: DECIDED if the stream was read.
    :param next: offset from which to read on.
    :param end: offset that the next new record gets.
    :param missing: `Missing` records that would be on this page.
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
    :param end: offset that the next record gets.
    :param size: on the disk, bytes.
    :param topic: that is captured into it; '': none.
    """

    name: str
    start: int
    end: int
    size: int
    topic: str


@value
class StreamList(Answer):
    """
    The streams of a robot.

    :param streams: `StreamInfo` of each.
    """

    _asked = 'the streams'

    status: Status
    reason: str
    streams: tuple[StreamInfo, ...] = ()


def keys_of(key: str | Sequence[str], count: int) -> list[str]:
    """
    Return the keys of so many records; []: they have none.

    :raises ValueError: there are more or fewer.
    """
    keys = [key] if isinstance(key, str) else list(key)
    if any(keys) and len(keys) != count:
        raise ValueError(f'there are {len(keys)} keys for {count} records')
    return keys if any(keys) else []


def record_from(record: Record) -> LogRecord:
    """Return a record as users get it."""
    channel = record.channel
    return LogRecord(
        *(record.offset, record.time_ns, record.published_ns, record.data, record.key),
        *(channel.topic, channel.encoding, channel.schema_name, channel.qos),
    )


def appended_from(response: AppendRecords.Response) -> AppendedRecords:
    """Return what became of an append."""
    return AppendedRecords(
        Status(response.status), response.reason, response.offset, response.repeated
    )
