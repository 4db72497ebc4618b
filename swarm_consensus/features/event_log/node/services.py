"""
The event log in consensus_node: services `append_records` and `read_records`, and the topics that
are captured into streams or played from them.

The streams run in their own thread, which starts on the first read or write.
"""

from __future__ import annotations

from array import array
from collections import deque
from collections.abc import Callable
from functools import partial
from pathlib import Path
import threading
import time
from typing import TYPE_CHECKING, Any, ClassVar, get_args

from rclpy.clock import Clock, ClockType
from rclpy.timer import Timer

from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.offered_qos import qos_text
from swarm_consensus.core.ros.patches.packet_marks import pause_marks_for
from swarm_consensus.core.ros.patches.parking import YieldingFuture
from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.event_log.channel import (
    AppendRecordsResponse,
    ReadRecordsRequest,
    ReadRecordsResponse,
)
from swarm_consensus.features.event_log.messages import (
    EvidenceNotification,
    JsonRecords,
    StepBatch,
    StreamLetters,
    StreamMessageReceived,
    SwarmSeen,
    TrailRequest,
)
from swarm_consensus.features.event_log.node.capture import POLL_S, Capture
from swarm_consensus.features.event_log.node.convert import (
    AnyAppendRequest,
    fill_read_response,
    read_from_message,
)
from swarm_consensus.features.event_log.settings import (
    AUDIT,
    EventLogSettings,
    is_audited,
    stream_settings,
)
from swarm_consensus.msg import StopState
from swarm_consensus.srv import AppendRecords, ReadRecords

if TYPE_CHECKING:
    from swarm_consensus.core.base.geometry.types import Point3
    from swarm_consensus.features.event_log.node.streams import Sources, StreamStore

FOLDER = 'streams'
# Interval for checking for new publishers, for object map changes and for a silent worker.
LOOK_S = 1.0
# Maximum numbers of topic and peer messages buffered until the thread starts.
EARLY_MAX, EARLY_NEWS_MAX = 10_000, 100

News = StreamMessageReceived | SwarmSeen | EvidenceNotification | StepBatch | JsonRecords


class StreamServices(NodePart):
    """Node part for the event log; created before the parts whose topics it captures."""

    outputs: ClassVar[tuple[type, ...]] = get_args(News)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._config = context.config
        self._failed = context.failed
        self._disk = context.disk
        self._settings = stream_settings(context.values)
        self._folder: Path | None = None
        self._store: StreamStore | None = None
        self._lock = threading.Lock()
        self._early: deque[Callable[[StreamStore], None]] = deque(maxlen=EARLY_MAX)
        self._news: deque[StreamMessageReceived | SwarmSeen] = deque(maxlen=EARLY_NEWS_MAX)
        self._incarnation = 0
        self._beginning = False
        self._capture: Capture | None = None
        self._timers: list[Timer] = []
        # Stream names, keyed by the fully qualified topic that they capture.
        self._topics: dict[str, list[str]] = {}
        for name, topic in self._resolved('topic').items():
            self._topics.setdefault(topic, []).append(name)
        # The QoS of the node's own publishers, by topic.
        self._qos: dict[str, str] = {}
        self._played = self._resolved('play')
        self._keeps_trail = bool(context.values['event_streams'])
        self._sees = self._keeps_trail and self._config.objects
        self._newest_map: deque[tuple[bytes, Sources, int]] = deque(maxlen=1)
        self._map_lock = threading.Lock()
        self._taps = context.taps
        if self._sees:
            context.map_observers.append(
                lambda data, sources: self._newest_map.append((data, sources, time.time_ns()))
            )
        self._stops: list[str] = []
        self._is_located = False
        if self._keeps_trail:
            context.positions.append(self._keep_position)
            stop_state = self._node.resolve_topic_name('stop_state')
            self._taps.add(stop_state, self._keep_stops, listens=False)
        for topic in self._topics:
            self._taps.add(topic, self._taker(topic))
        self._is_audited = is_audited(context.values)
        if self._is_audited:
            context.audit.append(self._keep_audit)

    def _resolved(self, key: str) -> dict[str, str]:
        """Return the full names of the topics that a setting names, by stream."""
        return {
            name: self._node.resolve_topic_name(topic)
            for name, settings in self._settings.items()
            if (topic := getattr(settings, key))
        }

    # -- lifecycle --------------------------------------------------------------------------------

    def begin(self, driver: Driver) -> None:
        """Start capturing."""
        self._qos = {
            each.topic_name: qos_text([each.qos_profile])
            for each in self._node.publishers
            if each.topic_name in self._topics
        }
        super().begin(driver)
        if self._keeps_trail:
            driver.put(TrailRequest())
        others = self._taps.unpublished_topics
        if others:
            self._capture = Capture(self._node, others, self._keep_captured)
            self._every(POLL_S, self._capture.poll)
        if others or self._keeps_trail:
            self._every(LOOK_S, self._look)

    def _every(self, period_s: float, call: Callable[[], None]) -> None:
        clock = Clock(clock_type=ClockType.STEADY_TIME)
        self._timers.append(
            self._node.create_timer(period_s, call, callback_group=self._group, clock=clock)
        )

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """Set the stream directory, now that this robot has locked its data directory."""
        self._folder, self._incarnation = folder / FOLDER, incarnation
        if self._config.of(EventLogSettings).copies or self._played:
            self._begin_soon()
        return {}

    def end(self) -> None:
        """Flush pending records and stop the thread."""
        while self._timers:
            self._node.destroy_timer(self._timers.pop())
        if self._capture is not None:
            self._capture.destroy()
            self._capture = None
        self._look()
        self._keep_position(None)
        if self._early:
            self._begun()
        super().end()
        with self._lock:
            self._folder = None
            store, self._store = self._store, None
        if store is not None:
            store.close()

    # -- capture -----------------------------------------------------------------------------------

    def _taker(self, topic: str) -> Callable[[type, Any], None]:
        return lambda kind, message: self._keep(topic, kind, message)

    def _keep(self, topic: str, kind: type, message: Any) -> None:
        """Queue a message for writing; runs in the thread that delivered it."""
        time_ns, qos = time.time_ns(), self._qos.get(topic, '')
        self._hand_over(lambda store: store.keep_message(topic, kind, qos, message, time_ns))

    def _keep_captured(
        self, topic: str, kind: type, qos: str, messages: list[tuple[bytes, int]]
    ) -> None:
        self._hand_over(lambda store: store.keep_captured(topic, kind, qos, messages))

    def _keep_audit(self, record: bytes, done: Callable[[str], None]) -> None:
        if self._driver is None:
            done(INACTIVE)
        time_ns = time.time_ns()
        self._hand_over(lambda store: store.keep_audit(record, time_ns, done))

    def _keep_position(self, position: Point3 | None) -> None:
        if position is not None or self._is_located:
            self._is_located, time_ns = position is not None, time.time_ns()
            self._hand_over(lambda store: store.keep_position(position, time_ns))

    def _keep_stops(self, _kind: type, state: StopState) -> None:
        before, now, time_ns = self._stops, list(state.stops), time.time_ns()
        if now != before:
            self._stops = now
            self._hand_over(lambda store: store.keep_stops(before, now, time_ns))

    def _look(self) -> None:
        if self._is_located:
            time_ns = time.time_ns()
            self._hand_over(lambda store: store.check_position(time_ns))
        if self._capture is not None:
            self._capture.look_around()
        self._keep_map()

    def _keep_map(self) -> None:
        # The lock keeps the maps in order, because reads call this from other threads.
        with self._map_lock:
            if self._newest_map:
                newest = self._newest_map.pop()
                self._hand_over(lambda store: store.keep_map(*newest))

    def _hand_over(self, job: Callable[[StreamStore], None]) -> None:
        """Run a job on the stream store, now or once it has started."""
        if self._driver is None:
            return
        self._early.append(job)
        store = self._store
        if store is not None:
            store.keep(self._early)
        else:
            self._begin_soon()

    def _begin_soon(self) -> None:
        if not self._beginning:
            self._beginning = True
            # Import the stream modules in the background, so that the runtime is not blocked.
            threading.Thread(target=self._begun, name='event log', daemon=True).start()

    def _begun(self) -> StreamStore | None:
        """Return the stream store, starting it if needed; None if the node is inactive."""
        with self._lock:
            if self._store is None and self._folder is not None:
                from swarm_consensus.features.event_log.node.streams import StreamStore

                self._store = StreamStore(
                    self._folder,
                    self._config,
                    self._incarnation,
                    settings=self._settings,
                    topics=self._topics,
                    warn=self._node.get_logger().warning,
                    failed=self._failed,
                    send=self._put,
                    disk=self._disk,
                )
                for name, topic in self._played.items():
                    speed = self._settings[name].play_speed
                    self._store.play(self._node, name, topic, speed)
            store = self._store
            self._beginning = False
        if store is not None:
            store.keep(self._early)
            store.hear(self._news)
        return store

    def _put(self, letters: StreamLetters) -> None:
        driver = self._driver
        if driver is not None:
            driver.put(letters)

    # -- from the runtime, in its thread ----------------------------------------------------------

    def handles(self, kind: type) -> bool:
        """Also take the subclass of `StepBatch`."""
        return issubclass(kind, self.outputs)

    def deliver(self, output: News) -> None:
        """Forward records to write, peer messages about copies, and membership updates."""
        if isinstance(output, EvidenceNotification | StepBatch | JsonRecords):
            time_ns = time.time_ns()
            self._hand_over(lambda store: store.keep_trail(output, time_ns))
            return
        self._news.append(output)
        store = self._store
        if store is not None:
            store.hear(self._news)

    # -- services ---------------------------------------------------------------------------------

    def append(
        self, request: AnyAppendRequest, done: Callable[[AppendRecordsResponse], object]
    ) -> None:
        """Append records; `done` gets the response in any thread."""
        if self._is_audited and request.stream == AUDIT:
            reason = f'only the robot itself writes the stream {AUDIT}'
            done(AppendRecordsResponse(Status.REFUSED, reason))
        elif (store := self._begun()) is None:
            done(AppendRecordsResponse(Status.REFUSED, INACTIVE))
        else:
            store.append(request, done)

    def read(
        self, request: ReadRecordsRequest, done: Callable[[ReadRecordsResponse], object]
    ) -> None:
        """Read records; `done` gets the response in any thread."""
        # The caller may have seen one output of a step whose records are still being delivered.
        with self._requests.delivering:
            pass
        if request.stream in ('', 'objects'):
            self._keep_map()
        if (store := self._begun()) is None:
            done(ReadRecordsResponse(Status.REFUSED, INACTIVE))
        else:
            store.read(request, done)

    async def on_append(
        self, request: AppendRecords.Request, response: AppendRecords.Response
    ) -> AppendRecords.Response:
        """Serve `append_records`."""
        answered = self._response(self.append, request)
        # The executor holds the message until the response; a retry must not hold its records.
        request.data, request.sizes, request.keys = array('B'), array('I'), []
        return to_message(response, await answered)

    async def on_read(
        self, request: ReadRecords.Request, response: ReadRecords.Response
    ) -> ReadRecords.Response:
        """Serve `read_records`."""
        found = await self._response(self.read, read_from_message(request))
        assert found is not None
        pause_marks_for(max(found.sizes, default=0))
        return fill_read_response(response, found)

    def _response(self, serve: Callable[[Any, Any], None], request: object) -> YieldingFuture[Any]:
        answered: YieldingFuture[Any] = YieldingFuture()
        serve(request, partial(self._requests.call_in_order, answered.set_result))
        return answered
