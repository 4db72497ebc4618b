"""
The requests and responses of the event log, as the local channel carries them.

They have the fields of the services `append_records` and `read_records`, so one piece of code
serves and reads both paths. The fields of records are in columns, which is fast for many records.
"""

from __future__ import annotations

from collections.abc import Sequence, Sized
from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import SIGNED, Bounds, Uint32
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.settings.size_limits import SizeLimit, setting_limit
from swarm_consensus.features.event_log.protocol.records import (
    KEY_BYTES_MAX,
    PRODUCER_CHARACTERS_MAX,
    Missing,
)
from swarm_consensus.features.event_log.settings import STREAM_PARAMETERS

# As much as a stream keeps by default, and four times the largest record.
APPEND = SizeLimit(64 << 20, 'bytes of data and keys', 'write the records in several appends')
RECORD = setting_limit(STREAM_PARAMETERS, 'record_bytes_max')

_Key = Annotated[str, Bounds(length_max=KEY_BYTES_MAX)]
# An append with more records goes to the service.
_COLUMN = Bounds(length_max=1 << 22)


def append_bytes(data: Sized, keys: Sequence[str]) -> int:
    """Return the size of an append as a whole: the data and keys of all its records."""
    return len(data) + sum(len(key.encode()) for key in keys)


@value
class AppendRecordsRequest:
    """Records to write; see srv/AppendRecords.srv."""

    stream: str
    data: Annotated[bytes, Bounds(length_max=APPEND.maximum)]
    sizes: Annotated[tuple[Uint32, ...], _COLUMN]
    keys: Annotated[tuple[_Key, ...], _COLUMN]
    topic: str
    encoding: str
    type: str
    producer: Annotated[str, Bounds(length_max=PRODUCER_CHARACTERS_MAX)]
    number: int

    def validate(self) -> None:
        """Raise ValueError if a key, a record or the append is too large."""
        if max(self.sizes, default=0) > RECORD.maximum:
            raise ValueError(RECORD.exceeded('a record', max(self.sizes)))
        if (size := append_bytes(self.data, self.keys)) > APPEND.maximum:
            raise ValueError(APPEND.exceeded('the append', size))
        if any(len(key.encode()) > KEY_BYTES_MAX for key in self.keys):
            raise ValueError(f'a key has more than {KEY_BYTES_MAX} bytes')


@value
class AppendRecordsResponse:
    """The result of an append; see srv/AppendRecords.srv."""

    status: Status
    reason: str
    offset: Annotated[int, SIGNED] = 0
    repeated: int = 0


class ReadStart(IntEnum):
    """Where a read begins; the numbers are the constants of srv/ReadRecords.srv."""

    OLDEST = 0
    OFFSET = 1
    TIME = 2
    END = 3
    CROSSING = 4
    KEY = 5


@value
class ReadRecordsRequest:
    """A page to read, or the list of streams if `stream` is empty; see srv/ReadRecords.srv."""

    stream: str = ''
    begin: int = ReadStart.OLDEST
    offset: int = 0
    # The seconds of a ROS time have 32 bits.
    time_ns: Annotated[int, Bounds(maximum=2**31 * 10**9 - 1)] = 0
    count_max: Uint32 = 0
    wait: float = 0.0
    key: _Key = ''

    def validate(self) -> None:
        """Do nothing; the stream store validates reads from the channel and the service."""


@value
class ListedChannel:
    """The topic and type of records; see msg/StreamChannel.msg."""

    topic: str
    encoding: str
    type: str
    definition: str


@value
class ListedStream:
    """The state of a stream; see msg/StreamState.msg."""

    name: str
    start: int
    end: int
    size: int
    topic: str


@value
class ReadRecordsResponse:
    """A page, or the list of streams; see srv/ReadRecords.srv."""

    status: Status
    reason: str
    next: int = 0
    end: int = 0
    offsets: tuple[int, ...] = ()
    times: tuple[int, ...] = ()
    published: tuple[int, ...] = ()
    channels: tuple[int, ...] = ()
    sizes: tuple[int, ...] = ()
    keys: tuple[str, ...] = ()
    data: bytes = b''
    kinds: tuple[ListedChannel, ...] = ()
    missing: tuple[Missing, ...] = ()
    streams: tuple[ListedStream, ...] = ()
