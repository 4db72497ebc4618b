"""Access to a robot's streams for its services and topics; imported on first use."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from functools import cache, partial
import math
from pathlib import Path
import threading
import time
from typing import Any

import msgspec
from rclpy.node import Node
from rclpy.serialization import deserialize_message, serialize_message

from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.ros.definitions import type_name
from swarm_consensus.core.storage.budget import RobotDisk
from swarm_consensus.features.event_log.channel import (
    AppendRecordsResponse,
    ListedStream,
    ReadRecordsRequest,
    ReadRecordsResponse,
    ReadStart,
)
from swarm_consensus.features.event_log.messages import (
    EvidenceNotification,
    JsonRecords,
    StepBatch,
    StreamLetters,
    StreamMessageReceived,
    SwarmSeen,
)
from swarm_consensus.features.event_log.node.convert import (
    AnyAppendRequest,
    append_from_request,
    channel_of,
    response_from_page,
)
from swarm_consensus.features.event_log.node.decision_numbers import DecisionNumbers
from swarm_consensus.features.event_log.node.player import Player
from swarm_consensus.features.event_log.node.robot_records import PositionRecords, stops_append
from swarm_consensus.features.event_log.node.trail import evidence_append, json_append, steps_append
from swarm_consensus.features.event_log.protocol.evidence import PROBABILITY_STEP
from swarm_consensus.features.event_log.protocol.messages import Letter, StreamHoldings
from swarm_consensus.features.event_log.protocol.records import (
    PRODUCER_CHARACTERS_MAX,
    Appended,
    Channel,
    NewRecord,
    RecordAppend,
    StreamPage,
)
from swarm_consensus.features.event_log.runtime.feature import copy_sizes
from swarm_consensus.features.event_log.settings import AUDIT, EventLogSettings, StreamSettings
from swarm_consensus.features.event_log.store.book import StreamBook
from swarm_consensus.features.event_log.store.copies import Copies
from swarm_consensus.features.event_log.store.stream import Stream
from swarm_consensus.features.event_log.store.transfers import OutgoingBatch
from swarm_consensus.features.event_log.store.worker import (
    MakeCopies,
    StreamRefusal,
    StreamReport,
    StreamWorker,
)
from swarm_consensus.msg import Decision, MapObject, ObjectMap, TaskState

OBJECTS = Channel('/objects', 'json')
AUDIT_CHANNEL = Channel('/audit', 'json')
# How long an audit record waits for a replicated stream to open after a boot.
AUDIT_OPEN_S = 60.0
# Minimum distance from the last recorded position; smaller moves are mostly noise.
MOVED_M = 0.5

COUNT_DEFAULT, COUNT_MAX = 1_000, 10_000
WAIT_S_MAX = 10.0
# Timeout for peers to acknowledge that they have persisted an append.
ACKS_S = 4.0

# Returns the robots' reports on each object of a map, as further fields of its record.
Sources = Callable[[], Mapping[str, Mapping[str, Any]]]


class ObjectRecords:
    """
    Compares each map with the last recorded state of its objects.

    :param incarnation: number of this boot.
    """

    def __init__(self, incarnation: int = 0) -> None:
        self._incarnation = incarnation
        # Last recorded state, frame and sources, by object ID.
        self._written: dict[str, tuple[MapObject, str, Mapping[str, Any]]] = {}

    def append(self, serialized: bytes, sources: Sources, time_ns: int) -> RecordAppend:
        """Return a record for each changed object in an ObjectMap, if any."""
        message = deserialize_message(serialized, ObjectMap)
        frame, records = message.header.frame_id, []
        by_object = sources()
        # With these, a reader that goes backwards knows when it has seen the whole map.
        whole = {'count': len(message.objects), 'incarnation': self._incarnation}
        for each in message.objects:
            state = (each, frame, by_object[each.id])
            if event := self._change(*state):
                self._written[each.id] = state
                records.append(_record(event, *state, time_ns, whole))
        for name in sorted(self._written.keys() - {each.id for each in message.objects}):
            records.append(_record('gone', *self._written.pop(name), time_ns, whole))
        return RecordAppend(tuple(records))

    def _change(self, now: MapObject, frame: str, sources: Mapping[str, Any]) -> str:
        if now.id not in self._written:
            return 'appeared'
        before, frame_before, sources_before = self._written[now.id]
        step = max(now.probabilities, default=0.0) - max(before.probabilities, default=0.0)
        same = _identity(now, sources) == _identity(before, sources_before)
        if not same or abs(step) >= PROBABILITY_STEP:
            return 'changed'
        far = math.dist((now.x, now.y, now.z), (before.x, before.y, before.z)) >= MOVED_M
        return 'moved' if far or frame != frame_before else ''


def _identity(thing: MapObject, sources: Mapping[str, Any]) -> object:
    labels = [(each['robot'], each['label']) for each in sources['reports']]
    return thing.labels[:1], thing.level, thing.status, thing.aliases, labels, sources['denied_by']


def _record(
    event: str,
    thing: MapObject,
    frame: str,
    sources: Mapping[str, Any],
    time_ns: int,
    whole: Mapping[str, int],
) -> NewRecord:
    fields = {
        'event': event,
        'id': thing.id,
        'aliases': thing.aliases,
        'probabilities': dict(zip(thing.labels, thing.probabilities, strict=True)),
        'level': thing.level,
        'status': thing.status,
        'voters': thing.voters,
        'frame': frame,
        'position': (thing.x, thing.y, thing.z),
        'covariance': [float(f'{each:.3g}') for each in thing.covariance],
        **sources,
        **whole,
    }
    return NewRecord(msgspec.json.encode(fields), OBJECTS, thing.id, time_ns)


class StreamStore:
    """
    The open streams of a robot; thread-safe.

    :param folder: directory that contains all streams.
    :param incarnation: number of this boot.
    :param settings: parameter values, by stream.
    :param topics: stream names, keyed by captured topic.
    :param failed: called with an error that stops the stream thread or a player thread.
    :param send: passes messages for other robots to the runtime.
    """

    def __init__(
        self,
        folder: Path,
        config: RuntimeConfig,
        incarnation: int,
        *,
        settings: Mapping[str, StreamSettings],
        topics: Mapping[str, Sequence[str]],
        warn: Callable[[str], object],
        failed: Callable[[Exception], object],
        send: Callable[[StreamLetters], object],
        disk: RobotDisk | None = None,
    ) -> None:
        self._topics = topics
        self._failed = failed
        self._config = config
        self._decision_numbers = DecisionNumbers(config.policies)
        self._objects = ObjectRecords(incarnation)
        self._positions = PositionRecords(incarnation)
        self._players: list[Player] = []
        self._copies = {name: each.copies for name, each in settings.items()}
        self._acks = {name: each.acks for name, each in settings.items()}
        self._captured = {name: each.topic for name, each in settings.items()}
        self._channel = cache(_channel)
        self._keeping = threading.Lock()
        self._worker = StreamWorker(
            folder,
            config.robot,
            settings,
            {name: 'ros2' for name, topic in self._captured.items() if topic},
            warn,
            failed,
            self._copying(config, incarnation) if config.of(EventLogSettings).copies else None,
            lambda letters: send(StreamLetters(letters, any(map(self._is_awaited, letters)))),
            disk,
        )

    def _copying(self, config: RuntimeConfig, incarnation: int) -> MakeCopies:
        """Return a factory for the component that replicates streams to other robots."""
        # To exceed this, an earlier boot would have had to write one record per microsecond since
        # 1970.
        floor = incarnation * 1_000

        def make(book: StreamBook, complain: Callable[[str, str], object], now_ns: int) -> Copies:
            outgoing = OutgoingBatch(*copy_sizes(config))
            return Copies(book, self._copies, floor, outgoing, time.time_ns, complain, now_ns)

        return make

    def _is_awaited(self, letter: Letter) -> bool:
        """Return whether a message copies a stream whose appends wait for other robots."""
        message = letter.message
        return not isinstance(message, StreamHoldings) and self._acks.get(message.stream, 1) > 1

    def hear(self, news: deque[StreamMessageReceived | SwarmSeen]) -> None:
        """Drain a queue of peer messages and membership updates into the worker."""
        with self._keeping:
            while news:
                self._worker.hear(_teller(news.popleft()))

    def close(self) -> None:
        """Flush pending records and stop."""
        for player in self._players:
            player.close()
        self._worker.close()

    def keep(self, jobs: deque[Callable[[StreamStore], None]]) -> None:
        """Drain a queue of jobs that submit records."""
        # The lock keeps the records in order.
        with self._keeping:
            while jobs:
                jobs.popleft()(self)

    def keep_message(self, topic: str, kind: type, qos: str, message: Any, time_ns: int) -> None:
        """Queue a message that this node published for writing."""
        is_reused = isinstance(message, Decision) and self._decision_numbers.is_reused(message)
        if is_reused and not (message.stamp.sec or message.stamp.nanosec):
            # A decision from before this boot is no event.
            return
        make = partial(self._append, topic, kind, qos, message, time_ns, numbered=not is_reused)
        for stream in self._topics[topic]:
            self._worker.keep(stream, make)

    def keep_captured(
        self, topic: str, kind: type, qos: str, messages: list[tuple[bytes, int]]
    ) -> None:
        """Queue another node's serialized, timestamped messages for writing."""

        def make(some: list[tuple[bytes, int]]) -> RecordAppend:
            channel = self._channel(topic, kind, qos)
            return RecordAppend(
                tuple([NewRecord(data, channel, '', at_ns) for data, at_ns in some])
            )

        size = sum([len(data) for data, _ in messages])
        for stream in self._topics[topic]:
            # An oversized message must not cause the others to be rejected.
            together = size <= self._worker.settings[stream].record_bytes_max
            for some in [messages] if together else [[each] for each in messages]:
                self._worker.keep(stream, partial(make, some))

    def keep_trail(
        self, news: EvidenceNotification | StepBatch | JsonRecords, time_ns: int
    ) -> None:
        """Queue the records of a runtime output for writing."""
        if isinstance(news, JsonRecords):
            self._worker.keep(news.stream, partial(json_append, news, time_ns))
        elif isinstance(news, StepBatch):
            self._worker.keep('mission_steps', partial(steps_append, news, time_ns))
        else:
            self._worker.keep('evidence', partial(evidence_append, news, self._config, time_ns))

    def keep_audit(self, record: bytes, time_ns: int, done: Callable[[str], None]) -> None:
        """Queue an audit record; `done` gets '' once it is on the disk, or why it may not be."""

        def tell(result: Appended | StreamRefusal) -> None:
            done(result.reason if isinstance(result, StreamRefusal) else '')

        append = RecordAppend((NewRecord(record, AUDIT_CHANNEL, published_ns=time_ns),))
        self._worker.append(AUDIT, append, tell, wait_s=AUDIT_OPEN_S)

    def keep_map(self, serialized: bytes, sources: Sources, time_ns: int) -> None:
        """Queue the changes in an object map for writing."""
        self._worker.keep('objects', partial(self._objects.append, serialized, sources, time_ns))

    def keep_position(self, position: Point3 | None, time_ns: int) -> None:
        """Queue a reported position for writing, if the robot has moved."""
        self._keep_any('positions', self._positions.report(position, time_ns))

    def check_position(self, time_ns: int) -> None:
        """Record that the position is unknown if the reports have ceased."""
        self._keep_any('positions', self._positions.check(time_ns))

    def keep_stops(self, before: Sequence[str], now: Sequence[str], time_ns: int) -> None:
        """Queue the changes of the stops that hold on this robot for writing."""
        self._keep_any('stops', stops_append(before, now, time_ns))

    def _keep_any(self, stream: str, append: RecordAppend) -> None:
        if append.records:
            self._worker.keep(stream, lambda: append)

    def play(self, node: Node, stream: str, topic: str, speed: float) -> None:
        """Publish the messages of a stream on a topic, until `close`."""
        self._players.append(Player(node, self._worker, stream, topic, speed, self._failed))

    def _append(
        self, topic: str, kind: type, qos: str, message: Any, time_ns: int, *, numbered: bool
    ) -> RecordAppend:
        """Build the append for a message; runs in the stream thread."""
        producer, number = _number(message) if numbered else ('', 0)
        data = message if isinstance(message, bytes) else serialize_message(message)
        record = NewRecord(data, self._channel(topic, kind, qos), published_ns=time_ns)
        return RecordAppend((record,), producer, number)

    def append(
        self, request: AnyAppendRequest, done: Callable[[AppendRecordsResponse], object]
    ) -> None:
        """Append records, then pass the response to `done`."""
        try:
            append = append_from_request(request)
        except ValueError as error:
            done(AppendRecordsResponse(Status.REFUSED, str(error)))
            return

        def tell(result: Appended | StreamRefusal) -> None:
            if isinstance(result, Appended):
                done(AppendRecordsResponse(Status.DECIDED, '', result.offset, result.repeated))
            else:
                done(AppendRecordsResponse(_status(result), result.reason))

        acks = self._acks.get(request.stream, 1)
        self._worker.append(request.stream, append, tell, acks, ACKS_S)

    def read(
        self, request: ReadRecordsRequest, done: Callable[[ReadRecordsResponse], object]
    ) -> None:
        """Read records, then pass the response to `done`."""
        if not request.stream:
            self._worker.reports(lambda reports: done(self._listed(reports)))
            return
        begin = _begin(request)
        if begin is None:
            reason = f'begin is {request.begin}, give one of the constants of ReadRecords'
            done(ReadRecordsResponse(Status.REFUSED, reason))
            return

        def tell(result: StreamPage | StreamRefusal) -> None:
            if isinstance(result, StreamPage):
                done(response_from_page(result))
            else:
                done(ReadRecordsResponse(_status(result), result.reason))

        wait_s = min(request.wait, WAIT_S_MAX) if request.wait > 0 else 0.0
        count = min(request.count_max or COUNT_DEFAULT, COUNT_MAX)
        self._worker.read(request.stream, begin, count, tell, wait_s)

    def _listed(self, reports: Sequence[StreamReport] | StreamRefusal) -> ReadRecordsResponse:
        if isinstance(reports, StreamRefusal):
            return ReadRecordsResponse(_status(reports), reports.reason)
        streams = [
            ListedStream(x.name, x.start, x.end, x.size_bytes, self._captured.get(x.name, ''))
            for x in reports
        ]
        return ReadRecordsResponse(Status.DECIDED, '', streams=tuple(streams))


def _teller(news: StreamMessageReceived | SwarmSeen) -> Callable[[Copies, int], object]:
    if isinstance(news, SwarmSeen):
        return lambda copies, now_ns: copies.see(news.view, now_ns)
    return lambda copies, now_ns: copies.receive(news.sender, news.message, now_ns)


def _status(refusal: StreamRefusal) -> Status:
    return Status.REFUSED if refusal.certain else Status.UNKNOWN


def _begin(request: ReadRecordsRequest) -> Callable[[Stream], int] | None:
    """Return a function that finds the start offset, or None if `begin` is invalid."""
    starts: dict[int, Callable[[Stream], int]] = {
        ReadStart.OLDEST: lambda stream: stream.start,
        ReadStart.OFFSET: lambda _: request.offset,
        ReadStart.TIME: lambda stream: stream.find(request.time_ns),
        ReadStart.CROSSING: lambda stream: stream.find_crossing(request.offset, request.time_ns),
        ReadStart.KEY: lambda stream: stream.find_key(request.key),
        ReadStart.END: lambda stream: stream.end,
    }
    return starts.get(request.begin)


def _channel(topic: str, kind: type, qos: str) -> Channel:
    return channel_of(topic, 'cdr', type_name(kind), qos)


def _number(message: Any) -> tuple[str, int]:
    """
    Return a message's deduplication key; a rebooted robot republishes its log entries.

    :returns: (producer, number); ('', 0) for messages that are never republished.
    """
    producer, number = '', 0
    if isinstance(message, TaskState):
        producer, number = f'task/{message.task}', message.index
    elif isinstance(message, Decision) and message.revision:
        if message.level == Level.COMMITTED and message.index:
            producer, number = 'log', message.index
        elif message.level == Level.AGREED:
            producer, number = f'agreed/{message.subject}', message.revision
    return (producer, number) if len(producer) <= PRODUCER_CHARACTERS_MAX else ('', 0)
