"""
Records the robots' public and internal messages for Foxglove and ros2 bag.

Messages are written in serialized form, and frames also as decoded text. The markers of view_nodes
are recorded too.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cache
from pathlib import Path
import threading
import time
from typing import IO, Any, cast

from mcap.writer import Writer
from rclpy.node import Node
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy
from rclpy.serialization import serialize_message
from std_msgs.msg import String
from visualization_msgs.msg import MarkerArray

from swarm_consensus import msg
from swarm_consensus.core.loop.recording.growing_file import GrowingFile
from swarm_consensus.core.loop.values.events import FrameArrived
from swarm_consensus.core.ros.context import make_context, make_executor
from swarm_consensus.core.ros.definitions import definition
from swarm_consensus.core.ros.offered_qos import qos_text
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.core.ros.serialized import frame_from_serialized, frame_to_serialized
from swarm_consensus.features.event_log.protocol.records import QOS_KEY
from swarm_consensus.views.live.graph import INPUTS, MARKERS, MESSAGES, pictures, topics_of

LOOK_AROUND_S = 0.5
# Interval between flushes to disk.
FLUSH_S = 1.0
FRAME = MESSAGES + 'Frame'
TEXT = 'std_msgs/msg/String'
DECODED = '/swarm/frames/decoded'
OF_LINK = '/swarm/frames/link'
_BEST_EFFORT = QoSProfile(depth=1000, reliability=ReliabilityPolicy.BEST_EFFORT)
_RELIABLE = QoSProfile(depth=1000, reliability=ReliabilityPolicy.RELIABLE)
_LATCHED = QoSProfile(
    depth=1000, reliability=ReliabilityPolicy.RELIABLE, durability=DurabilityPolicy.TRANSIENT_LOCAL
)
# Latched message types; high-volume change topics are not latched.
_KEPT = {
    MESSAGES + name
    for name in ('Decision', 'SwarmStatus', 'MemberEvent', 'Misbehaviour', 'ObjectMap')
}


class Bag:
    """
    Writer for a new bag file; it never overwrites an existing one.

    :raises OSError: the file cannot be created.
    :ivar kept: number of messages flushed to the file.
    """

    def __init__(self, path: Path) -> None:
        self._file = GrowingFile(path)
        # Before version 1.5, mcap writes a chunk only when it is full.
        self._chunks = hasattr(Writer, 'flush')
        self._writer = Writer(cast(IO[bytes], self._file), use_chunking=self._chunks)
        self._writer.start(profile='ros2', library='swarm_consensus')
        self._schemas: dict[str, int] = {}
        self._channels: dict[str, int] = {}
        self._count = 0
        self.kept = 0

    def write(self, topic: str, kind: str, data: bytes, time_ns: int, qos: str = '') -> None:
        """
        Append a message.

        :param data: CDR-serialized message.
        :param qos: `qos_text` of the publishers; only the value for a topic's first message is
            stored.
        """
        channel = self._channels.get(topic)
        if channel is None:
            if kind not in self._schemas:
                self._schemas[kind] = self._writer.register_schema(
                    kind, 'ros2msg', definition(kind).encode()
                )
            channel = self._writer.register_channel(
                topic, 'cdr', self._schemas[kind], {QOS_KEY: qos} if qos else {}
            )
            self._channels[topic] = channel
        self._count += 1
        self._writer.add_message(channel, time_ns, data, time_ns)

    def flush(self) -> None:
        """
        Flush the appended messages so that they survive a crash of this program.

        :raises OSError: the disk is full; these messages are not in the file.
        """
        if self._chunks:
            self._writer.flush()  # type: ignore[no-untyped-call]
        else:
            self._file.flush()
        self.kept = self._count

    def close(self) -> None:
        """
        Write the remaining messages, the index and the footer.

        :raises OSError: the disk is full; the file lacks the index and the remaining messages.
        """
        try:
            self._writer.finish()  # type: ignore[no-untyped-call]
        finally:
            self._file.close()
        self.kept = self._count

    @property
    def topics(self) -> int:
        """Return the number of topics with recorded messages."""
        return len(self._channels)


def record(
    bag: Bag,
    stop: threading.Event,
    describe: Callable[[FrameArrived], list[str]],
    of_link: Callable[[], Iterable[tuple[int, FrameArrived]]] | None = None,
) -> None:
    """
    Record received messages until `stop` is set.

    :param describe: returns a frame's contents as lines of text.
    :param of_link: returns the new frames of the link, each with its arrival time; None takes them
        from the graph.
    :raises OSError: the disk is full.
    """
    context = make_context()
    node = Node(
        'swarm_record', context=context, enable_rosout=False, start_parameter_services=False
    )
    subscribed: set[str] = set()

    @cache
    def offered(topic: str) -> str:
        return qos_text(each.qos_profile for each in node.get_publishers_info_by_topic(topic))

    def write_decoded(frame: FrameArrived, time_ns: int) -> None:
        text = String(data='\n'.join(describe(frame)))
        bag.write(DECODED, TEXT, serialize_message(text), time_ns)

    def receive(topic: str, kind: str) -> Callable[[bytes], None]:
        def take(data: bytes) -> None:
            now_ns = time.time_ns()
            bag.write(topic, kind, data, now_ns, offered(topic))
            if kind == FRAME:
                frame = frame_from_serialized(data)
                if isinstance(frame, FrameArrived):
                    write_decoded(frame, now_ns)

        return take

    def subscribe(topic: str, kind: str, message: Any) -> None:
        if topic in subscribed or (kind == FRAME and of_link is not None):
            return
        subscribed.add(topic)
        if message is None:
            node.get_logger().warning(f'skipping {topic}: this release has no type {kind}')
            return
        qos = _LATCHED if kind in _KEPT else _RELIABLE
        if kind in (*INPUTS, FRAME):
            # An observer must not make robots retransmit.
            qos = _BEST_EFFORT
        node.create_subscription(message, topic, receive(topic, kind), qos, raw=True)

    def look_around() -> None:
        for name, namespace in node.get_node_names_and_namespaces():
            for topic, kind in topics_of(node, name, namespace).items():
                subscribe(topic, kind, getattr(msg, kind.removeprefix(MESSAGES), None))
        for topic in pictures(node):
            subscribe(topic, MARKERS, MarkerArray)

    try:
        executor = make_executor(context)
        executor.add_node(node)
        node.create_timer(LOOK_AROUND_S, lambda: look_around())
        flushed_s = time.monotonic()
        while not stop.is_set():
            executor.spin_once(timeout_sec=0.2)
            for time_ns, frame in of_link() if of_link else ():
                data = frame_to_serialized(frame.header, frame.batch, frame.signature)
                bag.write(OF_LINK, FRAME, data, time_ns)
                write_decoded(frame, time_ns)
            if time.monotonic() - flushed_s >= FLUSH_S:
                flushed_s = time.monotonic()
                bag.flush()
        executor.shutdown()
    finally:
        destroy_last_node(node)
        context.try_shutdown()
