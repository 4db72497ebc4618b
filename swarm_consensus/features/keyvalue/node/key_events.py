"""
The `key_events` topic: every change to the key-value store, in log order.

Messages are created only while there is a subscriber. Under load each robot applies thousands of
changes per second, and publishing them all takes a third of its CPU.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection
from itertools import count, repeat
import threading

from rclpy.event_handler import PublisherEventCallbacks, QoSPublisherMatchedInfo
from rclpy.qos_overriding_options import QoSOverridingOptions
from rclpy.time import Time

from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.features.keyvalue.node import convert
from swarm_consensus.features.keyvalue.protocol.operations import Event
from swarm_consensus.msg import KeyEvent


class KeyEvents:
    """
    Publisher of key-value changes.

    Without a subscriber, the newest changes are buffered up to the history depth. `publish` runs in
    the runtime thread; the executor thread detects new subscribers.

    :param depth: history depth of the topic.
    """

    def __init__(self, node: ManagedNode, depth: int) -> None:
        self._node = node
        self._lock = threading.Lock()
        self._sequence = 0
        self._has_subscriber = False
        # Sequence number, ROS time in ns, and the event or the first index after a gap.
        self._waiting: deque[tuple[int, int, Event | int]] = deque(maxlen=depth)
        self._publisher = node.create_lifecycle_publisher(
            KeyEvent,
            'key_events',
            latched_qos(depth),
            event_callbacks=PublisherEventCallbacks(matched=self._matched),
            qos_overriding_options=QoSOverridingOptions.with_default_policies(),
        )

    def destroy(self) -> None:
        """Destroy the publisher."""
        self._node.destroy_publisher(self._publisher)

    def begin(self) -> None:
        """Restart the sequence at 1, because all changes will be republished."""
        with self._lock:
            self._sequence = 0
            self._waiting.clear()

    def publish(self, events: Collection[Event | int]) -> None:
        """
        Publish changes, or buffer them for the first subscriber.

        :param events: changes; an index means that the changes before it were compacted.
        """
        now_ns = self._node.get_clock().now().nanoseconds
        with self._lock:
            self._waiting.extend(zip(count(self._sequence + 1), repeat(now_ns), events))
            self._sequence += len(events)
            if self._has_subscriber:
                self._publish_waiting()

    def _matched(self, info: QoSPublisherMatchedInfo) -> None:
        with self._lock:
            self._has_subscriber = info.current_count > 0
            if self._has_subscriber and self._publisher.is_activated:
                self._publish_waiting()

    def _publish_waiting(self) -> None:
        waiting = self._waiting
        while waiting:
            sequence, stamp_ns, event = waiting.popleft()
            stamp = Time(nanoseconds=stamp_ns).to_msg()
            if isinstance(event, int):
                message = convert.compacted_to_message(event, sequence, stamp)
            else:
                message = convert.event_to_message(event, sequence, stamp)
            self._publisher.publish(message)
