"""What goes into a stream, and what is read from it."""

from __future__ import annotations

from enum import IntEnum

from swarm_consensus.protocols.values import value

KEY_BYTES_MAX = 500
PRODUCER_CHARACTERS_MAX = 100
NUMBER_MAX = 2**63 - 1


@value
class Channel:
    """
    What the data of records are, in the words of MCAP.

    :param topic: ROS topic from which they come or to which they can be played.
    :param encoding: 'cdr' for serialized ROS messages, 'json', or '' for plain bytes.
    :param schema_name: type of the messages, as 'std_msgs/msg/String'; '': none is known.
    :param schema_encoding: what `schema` is written in, as 'ros2msg'.
    :param qos: of the topic's publishers, as rosbag2's `offered_qos_profiles`; '': unknown.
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

    :param key: what it is about. A compacted stream keeps the newest record of each key, and none
        where that has no data.
    :param published_ns: when it was published, since 1970; 0: when it is written.
    """

    data: bytes
    channel: Channel
    key: str = ''
    published_ns: int = 0


@value
class Append:
    """
    Records of one producer, which are written together or not at all.

    :param producer: who writes; '': nobody who repeats anything.
    :param number: that of the first record. The numbers of a producer only grow, so a record whose
        number is not above the last one is there already, and is not written again.
    """

    records: tuple[NewRecord, ...]
    producer: str = ''
    number: int = 0


@value
class Appended:
    """
    Where records are.

    :param offset: of the first record; -1: it was written so long ago that this is forgotten.
    :param repeated: how many of them were there already.
    """

    offset: int
    repeated: int = 0

    def end(self, count: int) -> int:
        """Return the offset behind so many records; 0: it is not known."""
        # Others may stand between those that were there already and the new ones.
        together = self.offset >= 0 and self.repeated in (0, count)
        return self.offset + count if together else 0


@value
class Record:
    """
    A record of a stream.

    :param time_ns: when it was written, since 1970.
    :param published_ns: when it was published.
    """

    offset: int
    time_ns: int
    published_ns: int
    data: bytes
    channel: Channel
    key: str = ''


class Reason(IntEnum):
    """Why records are missing."""

    EXPIRED = 1  # the stream begins behind them
    COMPACTED = 2  # a newer record of the same key is there
    DAMAGED = 3  # the disk no longer has what was written

    @property
    def text(self) -> str:
        """Return it in words."""
        return _REASONS[self]


_REASONS = {
    Reason.EXPIRED: 'the stream had grown too old or too large, or began anew on an empty disk',
    Reason.COMPACTED: 'there are newer ones of the same keys',
    Reason.DAMAGED: 'the disk of the robot has lost them',
}


@value
class Missing:
    """
    Records that were there and are not any more.

    :param first: offset of the first of them.
    :param end: offset behind the last of them.
    :param count: how many between the two are missing.
    """

    reason: Reason
    first: int
    end: int
    count: int


@value
class Page:
    """
    A part of a stream.

    :param next: offset from which to read on.
    :param end: offset that the next new record gets.
    :param missing: what would stand on this page, and is gone.
    """

    records: tuple[Record, ...]
    next: int
    end: int
    missing: tuple[Missing, ...] = ()


@value
class StreamSettings:
    """
    What a stream holds, and for how long.

    :param age_max_ns: records that are older go; 0: none goes for its age.
    :param bytes_max: of all files together; beyond it the oldest records go.
    :param record_bytes_max: of the data of one record.
    :param compacted: keep only the newest record of each key.
    """

    age_max_ns: int = 0
    bytes_max: int = 64 << 20
    record_bytes_max: int = 1 << 20
    compacted: bool = False

    @property
    def segment_bytes(self) -> int:
        """Return from which size on a file is followed by the next: what goes, goes by files."""
        return min(16 << 20, self.bytes_max // 8)


def refusal_reason(append: Append, settings: StreamSettings) -> str:
    """Return why a stream does not take records, and what to change; '': it does."""
    if not append.records:
        return 'there is no record to write'
    if len(append.producer) > PRODUCER_CHARACTERS_MAX:
        return f'the name of a producer has at most {PRODUCER_CHARACTERS_MAX} characters'
    if not 0 <= append.number <= NUMBER_MAX - len(append.records):
        return f'number is {append.number}, give 0 to {NUMBER_MAX - len(append.records)}'
    if append.number and not append.producer:
        return 'number says what a producer has written; name the producer, too'
    for place, record in enumerate(append.records):
        size = len(record.data)
        if size > settings.record_bytes_max:
            return (
                f'record {place + 1} of {len(append.records)} has {size:,} bytes, and this stream '
                f'takes {settings.record_bytes_max:,}; write less, or raise record_bytes_max'
            )
        if len(record.key.encode(errors='replace')) > KEY_BYTES_MAX:
            return f'the key of record {place + 1} has more than {KEY_BYTES_MAX} bytes'
        if settings.compacted and not record.key:
            return (
                f'record {place + 1} has no key, and this stream keeps the newest record of each '
                'key; give it one'
            )
    return ''
