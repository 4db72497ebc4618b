"""Playback of a stream onto a topic (`play` in swarm.yaml): old records, then new ones."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from queue import SimpleQueue
import threading
import time
from typing import Any

from rclpy.node import Node

from swarm_consensus.core.ros.definitions import message_type
from swarm_consensus.core.ros.offered_qos import playback_qos
from swarm_consensus.core.ros.patches.packet_marks import pause_marks_for
from swarm_consensus.core.storage.turns import start_thread
from swarm_consensus.features.event_log.protocol.records import (
    Channel,
    Reason,
    StreamPage,
    StreamRecord,
)
from swarm_consensus.features.event_log.store.stream import Stream
from swarm_consensus.features.event_log.store.worker import StreamRefusal, StreamWorker

PAGE = 1_000
# Subscriber polling interval, read timeout, and retry delay after a refusal.
LOOK_S, WAIT_S, RETRY_S = 0.1, 60.0, 2.0


class Player:
    """
    Publishes a stream's ROS messages in its own thread; pauses without subscribers.

    :param speed: playback speed relative to the original rate.
    :param failed: called with an error that stops the thread.
    """

    def __init__(
        self,
        node: Node,
        worker: StreamWorker,
        stream: str,
        topic: str,
        speed: float,
        failed: Callable[[Exception], object],
    ) -> None:
        self._node = node
        self._worker = worker
        self._stream = stream
        self._topic = topic
        self._speed = speed
        self._publisher: Any = None
        self._type = ''
        self._warned: set[str] = set()
        self._closed = threading.Event()
        self._answers: SimpleQueue[StreamPage | StreamRefusal | None] = SimpleQueue()
        self._thread = start_thread(f'play {stream}', self._run, failed)

    def close(self) -> None:
        """Stop playback."""
        self._closed.set()
        self._answers.put(None)
        self._thread.join()
        if self._publisher is not None:
            self._node.destroy_publisher(self._publisher)

    def _run(self) -> None:
        due_s, last_ns = 0.0, 0
        for record in filter(self._is_playable, self._records()):
            while not self._publisher.get_subscription_count() and not self._closed.wait(LOOK_S):
                last_ns = 0
            if last_ns:
                due_s += max(0, record.published_ns - last_ns) * 1e-9 / self._speed
            else:
                due_s = time.monotonic()
            last_ns = record.published_ns
            if self._closed.wait(min(due_s - time.monotonic(), threading.TIMEOUT_MAX)):
                return
            pause_marks_for(len(record.data))
            self._publisher.publish(record.data)

    def _records(self) -> Iterator[StreamRecord]:
        offset = None
        while not self._closed.is_set():
            self._worker.read(self._stream, _begin(offset), PAGE, self._answers.put, WAIT_S)
            answer = self._answers.get()
            if isinstance(answer, StreamRefusal):
                self._warn(answer.reason)
                self._closed.wait(RETRY_S)
            elif answer is not None:
                for gone in answer.missing:
                    if gone.reason is not Reason.COMPACTED:
                        self._warn(f'skipping records: {gone.reason.text}')
                yield from answer.records
                offset = answer.next

    def _is_playable(self, record: StreamRecord) -> bool:
        """Return whether a record is playable; the first message sets the topic type."""
        kind = record.channel.schema_name
        if record.channel.encoding != 'cdr':
            self._warn('skipping records that are not ROS messages')
            return False
        if self._publisher is None:
            try:
                message, qos = message_type(kind), playback_qos(self._newest_qos(record.channel))
            except ValueError as error:
                self._warn(str(error))
                return False
            self._publisher = self._node.create_publisher(message, self._topic, qos)
            self._type = kind
        if kind != self._type:
            self._warn(f'skipping messages of type {kind}: the topic has type {self._type}')
        return kind == self._type

    def _newest_qos(self, first: Channel) -> str:
        """Return the newest record's QoS; a stream's oldest records may lack it."""
        self._worker.read(self._stream, _newest, 1, self._answers.put, 0.0)
        answer = self._answers.get()
        newest = answer.records if isinstance(answer, StreamPage) else ()
        return next((each.channel.qos for each in newest), '') or first.qos

    def _warn(self, text: str) -> None:
        if text not in self._warned:
            self._warned.add(text)
            self._node.get_logger().warning(f'playing {self._stream} on {self._topic}: {text}')


def _begin(offset: int | None) -> Callable[[Stream], int]:
    return lambda stream: stream.start if offset is None else offset


def _newest(stream: Stream) -> int:
    return max(stream.start, stream.end - 1)
