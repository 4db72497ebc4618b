"""The event log of a robot, as `SwarmClient.log`."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
import json
from typing import Any, TypeVar

from rclpy.serialization import serialize_message

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.calls import DISCOVERY_TIMEOUT_S
from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.client.given import checked_text
from swarm_consensus.core.client.limits import NAME_CHARACTERS_MAX, Measure, measure_text
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited, service_twin, unchanged
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import NoAnswerError
from swarm_consensus.core.ros.convert import seconds_to_ns
from swarm_consensus.core.ros.definitions import type_name
from swarm_consensus.core.ros.message_fields import utf8
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.core.settings.size_limits import SizeLimit
from swarm_consensus.features.event_log.channel import (
    APPEND,
    RECORD,
    AppendRecordsRequest,
    ReadRecordsRequest,
    ReadStart,
    append_bytes,
)
from swarm_consensus.features.event_log.client.consumers import Consumer
from swarm_consensus.features.event_log.client.producers import Lanes
from swarm_consensus.features.event_log.client.reader import LogReader
from swarm_consensus.features.event_log.client.shared_log import SharedLog
from swarm_consensus.features.event_log.client.values import (
    AppendedRecords,
    LogPage,
    StreamInfo,
    StreamList,
    appended_from,
    keys_of,
    record_from,
)
from swarm_consensus.features.event_log.node.convert import (
    AnyReadResponse,
    page_from_response,
    read_to_message,
)
from swarm_consensus.features.event_log.protocol.records import (
    KEY_BYTES_MAX,
    PRODUCER_CHARACTERS_MAX,
    StreamPage,
)
from swarm_consensus.features.keyvalue.client.locks import HANG_TIMEOUT_S
from swarm_consensus.features.keyvalue.client.methods import AsyncioKeyValueMethods, KeyValueMethods
from swarm_consensus.srv import AppendRecords, ReadRecords

RAW_COUNT, RAW_TIMEOUT_S = 10_000, 10.0

T = TypeVar('T')

Data = bytes | str | Mapping[str, Any] | Any


class EventLog(ClientMethods):
    """
    `SwarmClient` methods for a robot's event log (docs/event-log.md).

    Each robot has its own streams, so a client of several robots cannot use these methods.
    """

    def __init__(self, connection: RobotConnection) -> None:
        super().__init__(connection)
        self._lanes = Lanes()
        self._others: dict[str, EventLog] = {}

    def __call__(
        self,
        stream: str,
        *,
        offset: int | None = None,
        since: float | None = None,
        new: bool = False,
        follow: bool = True,
    ) -> LogReader:
        """
        Iterate over the records of a stream, and then over each new one.

        :param offset: offset of the first record; None starts with the oldest.
        :param since: start with the first record written at or after this time, s since 1970.
        :param new: start with the next new record.
        :param follow: False stops at the current end of the stream.
        :returns: an iterator of `LogRecord`.
        :raises ValueError: more than one start position is given.
        :raises RecordsGoneError: during iteration, if the next records no longer exist; continue
            iterating for the rest. Records replaced by a newer one with the same key are skipped
            silently.
        """
        return LogReader(self, self._loop, stream, offset, since, new, follow)

    def consume(
        self,
        stream: str,
        name: str,
        robots: Sequence[str],
        *,
        ttl: float = 10.0,
        hang_timeout: float = HANG_TIMEOUT_S,
    ) -> Consumer:
        """
        Return a consumer; enter it with `async with` and iterate over old and new records.

        A consumer resumes from the position stored under its name, in any program on any host.
        Programs that use the same name divide the robots among themselves, so each robot has one
        reader at a time. Call `done()` once the records so far are processed; later records are
        read again if the program exits. Requires a majority of the swarm.

        :param name: name of the consumer.
        :param robots: robots whose stream is read; must match for all programs with this name.
        :param ttl: seconds until others take over the robots of a dead or disconnected program.
        :param hang_timeout: seconds that an asyncio program may block its event loop without losing
            its robots; values below `ttl` are raised to it.
        :raises LockLostError: inside the block or from `done()`, if another program has taken over.
        """
        return Consumer(
            self,
            self._keys,
            self._loop,
            checked_text(stream),
            checked_text(name),
            robots,
            ttl,
            hang_timeout,
        )

    def shared(self, robots: Sequence[str]) -> SharedLog:
        """
        Return the swarm's shared streams, which have a single order and leader failover.

        :param robots: candidate leaders, in order of preference; list all that may hold copies.
        :returns: an object that supports `append`, `read`, `consume` and iteration like this one.
        """
        return SharedLog(self, self._keys, self._loop, robots)

    def of(self, robot: str) -> EventLog:
        """
        Return the event log of another robot.

        :param robot: robot name, also used as its namespace; '' selects the client's current robot.
        """
        if not robot:
            if not self._connection.robots.can_fail_over:
                return self
            robot = self._connection.namespace
        robot = robot.strip('/')
        log = self._others.get(robot)
        if log is None:
            connection = RobotConnection(
                self._connection.node,
                robot=robot,
                namespace='',
                discovery_timeout=DISCOVERY_TIMEOUT_S,
            )
            self._connection.add_watch(connection.close)
            log = self._others[robot] = EventLog(connection)
        return log

    @property
    def _keys(self) -> KeyValueMethods:
        return KeyValueMethods(self._connection)

    def append(
        self,
        stream: str,
        data: Data | Sequence[Data],
        *,
        key: str | Sequence[str] = '',
        producer: str = '',
        number: int = 0,
        timeout: float = 5.0,
    ) -> PollingFuture[AppendedRecords]:
        """
        Append one record or a batch; the robot responds once they are on its disk.

        :param data: bytes, a text, a ROS message, or a dict, which is written as JSON; or a list of
            these, all of one kind. Data and keys have at most 64 MiB together.
        :param key: key of the record, or a list of keys for several records.
        :param producer: name under which your program numbers its records, so that each is written
            once even across restarts. Wait for each response before the next append.
        :param number: number of the first record. Numbers must increase; a record whose number is
            not above the last one counts as a duplicate.
        :param timeout: seconds until the status becomes UNKNOWN.
        :returns: the `AppendedRecords`.
        :raises ValueError: the records are of mixed kinds, or the number of keys does not match.
        """
        many = isinstance(data, list | tuple)
        parts = [_encoded(each) for each in (data if many else [data])]
        keys = keys_of(key, len(parts))
        kinds = {(encoding, kind) for _, encoding, kind in parts}
        if len(kinds) > 1:
            raise ValueError('the records are of several kinds; write each kind by itself')
        encoding, kind = kinds.pop() if kinds else ('', '')
        for text in (stream, *keys, producer):
            checked_text(text)
        self._require_one_robot()
        lane = None
        if not producer:
            # Number the records, so that retries are deduplicated.
            lane = self._lanes.take()
            producer, number = lane.producer, lane.count(len(parts))
        request = AppendRecordsRequest(
            stream,
            b''.join([each for each, _, _ in parts]),
            tuple([len(each) for each, _, _ in parts]),
            *(tuple(keys), '', encoding, kind, producer, number),
        )
        answer = self._connection.ask(
            AppendRecords,
            'append_records',
            lambda: to_message(AppendRecords.Request(), request),
            value=lambda _: request,
            measure=_measure_append,
            convert=appended_from,
            otherwise=lambda why: AppendedRecords(Status.UNKNOWN, f'{why}; it may yet be done'),
            timeout=timeout,
            retry=Resend.SAME_ROBOT,
        )
        if lane is not None:
            answer.add_done_callback(lambda _: self._lanes.give_back(lane))
        return answer

    def read(
        self,
        stream: str,
        *,
        offset: int | None = None,
        since: float | None = None,
        new: bool = False,
        crossing: float | None = None,
        key: str = '',
        count_max: int = 1000,
        wait: float = 0.0,
        timeout: float = 5.0,
    ) -> PollingFuture[LogPage]:
        """
        Read a page of a stream; see `swarm.log` for the start position.

        :param crossing: start with the first record after `offset` that was written on the other
            side of this time, s since 1970. After a wrong clock, times are not in order.
        :param key: start with the newest record that has this key, if it is among the last 50,000
            records; otherwise at the end.
        :param count_max: maximum number of records, up to 10000; a page is also limited to 1 MB.
        :param wait: time to wait for a record if none is available, s.
        :returns: the `LogPage`.
        """
        request = _read_request(stream, offset, since, new, count_max, wait, crossing)
        if key:
            request = replace(request, begin=ReadStart.KEY, key=checked_text(key))
        return self._read(
            request, _page_from, lambda why: LogPage(Status.UNKNOWN, why), timeout + wait
        )

    def _raw(
        self, stream: str, *, offset: int | None = None, since: float | None = None
    ) -> PollingFuture[StreamPage]:
        """
        Read a page with all the record data that an MCAP file stores.

        :raises NoAnswerError: the robot does not have the stream, or does not answer.
        """

        def convert(response: AnyReadResponse) -> StreamPage:
            _page_from(response).raise_for_status()
            return page_from_response(response)

        def unanswered(why: str) -> StreamPage:
            raise NoAnswerError('a stream', Status.UNKNOWN, why)

        request = _read_request(stream, offset, since, False, RAW_COUNT, 0.0)
        return self._read(request, convert, unanswered, RAW_TIMEOUT_S)

    def list(self, *, timeout: float = 5.0) -> PollingFuture[StreamList]:
        """
        List the streams of the robot.

        :returns: the `StreamList`.
        """
        return self._read(
            ReadRecordsRequest(), _list_from, lambda why: StreamList(Status.UNKNOWN, why), timeout
        )

    def _read(
        self,
        request: ReadRecordsRequest,
        convert: Callable[[AnyReadResponse], T],
        otherwise: Callable[[str], T],
        timeout: float,
    ) -> PollingFuture[T]:
        self._require_one_robot()
        return self._connection.ask(
            ReadRecords,
            'read_records',
            lambda: read_to_message(request),
            value=lambda _: request,
            measure=_measure_stream,
            convert=convert,
            otherwise=otherwise,
            timeout=timeout,
            retry=Resend.READ,
        )

    def _require_one_robot(self) -> None:
        if self._connection.robots.can_fail_over:
            raise ValueError(
                'streams belong to one robot, but this client uses several: create a client for '
                'the robot that owns the stream'
            )


class AsyncioEventLog(Twin):
    """`EventLog` for asyncio programs."""

    __call__ = unchanged(EventLog.__call__)
    consume = unchanged(EventLog.consume)
    shared = unchanged(EventLog.shared)
    append = service_twin(EventLog.append)
    read = awaited(EventLog.read)
    _raw = awaited(EventLog._raw)
    list = awaited(EventLog.list)

    def of(self, robot: str) -> AsyncioEventLog:
        """Return the event log of another robot; see `EventLog.of`."""
        return _OtherEventLog(self._bridge, lambda client: self._origin(client).of(robot))

    @property
    def _keys(self) -> AsyncioKeyValueMethods:
        return AsyncioKeyValueMethods(self._bridge, lambda client: client)


class _OtherEventLog(AsyncioEventLog):
    """Event log of another robot, whose service must be discovered separately."""

    append = awaited(EventLog.append)


def _encoded(data: Data) -> tuple[bytes, str, str]:
    """Return the serialized data, its encoding, and its ROS message type, if any."""
    if isinstance(data, bytes | bytearray | memoryview):
        return bytes(data), '', ''
    if isinstance(data, str):
        return utf8(data), '', ''
    if isinstance(data, Mapping):
        return json.dumps(data).encode(), 'json', ''
    if hasattr(data, 'get_fields_and_field_types'):
        return serialize_message(data), 'cdr', type_name(type(data))
    raise ValueError(f'{type(data).__name__} is neither bytes, text, a ROS message nor a dict')


def _read_request(
    stream: str,
    offset: int | None,
    since: float | None,
    new: bool,
    count_max: int,
    wait: float,
    crossing: float | None = None,
) -> ReadRecordsRequest:
    if not stream:
        raise ValueError('the name of the stream is empty; list() returns all streams')
    begin, time_ns = ReadStart.END if new else ReadStart.OLDEST, 0
    if crossing is not None:
        if offset is None:
            raise ValueError('give `offset` together with `crossing`')
        begin = ReadStart.CROSSING
        time_ns = seconds_to_ns(crossing)
    elif offset is not None:
        begin = ReadStart.OFFSET
    elif since is not None:
        begin, time_ns = ReadStart.TIME, seconds_to_ns(since)
    offset = 0 if offset is None else offset
    return ReadRecordsRequest(checked_text(stream), begin, offset, time_ns, count_max, wait)


def _page_from(response: AnyReadResponse) -> LogPage:
    page = page_from_response(response)
    return LogPage(
        Status(response.status),
        response.reason,
        tuple([record_from(record) for record in page.records]),
        page.next,
        page.end,
        page.missing,
    )


def _list_from(response: AnyReadResponse) -> StreamList:
    streams = [StreamInfo(x.name, x.start, x.end, x.size, x.topic) for x in response.streams]
    return StreamList(Status(response.status), response.reason, tuple(streams))


def _measure_stream(request: Any) -> Iterator[Measure]:
    yield measure_text('the name of the stream', request.stream, NAME_CHARACTERS_MAX)


def _measure_append(request: AppendRecords.Request) -> Iterator[Measure]:
    yield from _measure_stream(request)
    yield measure_text('the name of the producer', request.producer, PRODUCER_CHARACTERS_MAX)
    yield 'a record', max(request.sizes, default=0), RECORD
    key_bytes = max([len(key.encode()) for key in request.keys], default=0)
    yield 'the key of a record', key_bytes, SizeLimit(KEY_BYTES_MAX)
    yield 'the append', append_bytes(request.data, request.keys), APPEND
