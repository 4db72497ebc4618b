"""
The requests and responses of the event log, as the local channel carries them.

They have the fields of the services `append_records` and `read_records`, so one piece of code
serves and reads both paths. The fields of records are in columns, which is fast for many records.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import SIGNED, Bounds, Uint32
from swarm_consensus.core.base.values import value
from swarm_consensus.core.channel.wire import REQUEST_BYTES_MAX
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.features.event_log.protocol.records import (
    KEY_BYTES_MAX,
    PRODUCER_CHARACTERS_MAX,
    Missing,
)

_Key = Annotated[str, Bounds(length_max=KEY_BYTES_MAX)]


@value
class AppendRecordsRequest:
    """Records to write; see srv/AppendRecords.srv."""

    stream: str
    data: Annotated[bytes, Bounds(length_max=REQUEST_BYTES_MAX)]
    sizes: tuple[Uint32, ...]
    keys: tuple[_Key, ...]
    topic: str
    encoding: str
    type: str
    producer: Annotated[str, Bounds(length_max=PRODUCER_CHARACTERS_MAX)]
    number: int

    def validate(self) -> None:
        """Raise ValueError if a key is too long."""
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
