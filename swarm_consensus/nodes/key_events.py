"""
The topic `key_events`: every change of the key-value store, in the order of the log.

Messages are made only while there is a subscriber. Under load every robot applies thousands of
changes a second, and making and publishing messages for nobody took a third of its CPU.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection
from itertools import count, repeat
import threading

from rclpy.event_handler import PublisherEventCallbacks, QoSPublisherMatchedInfo
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy
from rclpy.qos_overriding_options import QoSOverridingOptions
from rclpy.time import Time

from swarm_consensus.msg import KeyEvent
from swarm_consensus.nodes import keyvalue_convert as convert
from swarm_consensus.nodes.managed import ManagedNode
from swarm_consensus.protocols.keyvalue import Event


class KeyEvents:
    """
    The publisher of the changes.

    Without a subscriber the newest changes wait here, as many as the topic keeps for late ones.
    `publish` is for the runtime's thread; the executor's notices that a subscriber has come.

    :param depth: of the history of the topic.
    """

    def __init__(self, node: ManagedNode, depth: int) -> None:
        self._node = node
        self._lock = threading.Lock()
        self._sequence = 0
        self._has_subscriber = False
        # Sequence number, ROS time in ns, and the change, or the index behind what is missing.
        self._waiting: deque[tuple[int, int, Event | int]] = deque(maxlen=depth)
        self._publisher = node.create_lifecycle_publisher(
            KeyEvent,
            'key_events',
            QoSProfile(
                depth=depth,
                reliability=ReliabilityPolicy.RELIABLE,
                durability=DurabilityPolicy.TRANSIENT_LOCAL,
            ),
            event_callbacks=PublisherEventCallbacks(matched=self._matched),
            qos_overriding_options=QoSOverridingOptions.with_default_policies(),
        )

    def destroy(self) -> None:
        """Destroy the publisher."""
        self._node.destroy_publisher(self._publisher)

    def begin(self) -> None:
        """Count from 1 again: all changes are published anew."""
        with self._lock:
            self._sequence = 0
            self._waiting.clear()

    def publish(self, events: Collection[Event | int]) -> None:
        """
        Publish changes, or keep them for the first subscriber.

        :param events: an index stands for the changes before it, which the log has no more.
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
