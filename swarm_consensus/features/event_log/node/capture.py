"""
Capture of other nodes' topics into streams, as serialized messages.

Messages queue in DDS and are taken in batches, since waking Python for each would dominate the
cost.

A topic has one subscription for each combination of reliability and durability that is offered. A
single one would either miss the weaker publishers, or lose the retransmissions and latched messages
of the stronger ones. A message that several subscriptions receive is captured once.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable
import time
from typing import Any

from rclpy.event_handler import SubscriptionEventCallbacks
from rclpy.impl.implementation_singleton import rclpy_implementation
from rclpy.node import Node
from rclpy.qos import DurabilityPolicy, ReliabilityPolicy

from swarm_consensus.core.ros.definitions import message_type
from swarm_consensus.core.ros.managed import Polled
from swarm_consensus.core.ros.offered_qos import matching_qos, qos_text

# DDS queue depth and polling interval.
DEPTH, POLL_S = 4_000, 0.1

Take = Callable[[str, type, str, list[tuple[bytes, int]]], object]
_Terms = tuple[ReliabilityPolicy, DurabilityPolicy]


class Capture:
    """
    Follows the publishers of topics, regardless of their type and QoS.

    :param topics: fully qualified topic names.
    :param take: called with the topic, the type, the publishers' `qos_text`, and the messages with
        their publication times.
    """

    def __init__(self, node: Node, topics: set[str], take: Take) -> None:
        self._topics = [_Topic(node, name, take) for name in topics]
        self.look_around()

    def look_around(self) -> None:
        """Subscribe to the current publishers; call this periodically."""
        for topic in self._topics:
            topic.follow_publishers()

    def poll(self) -> None:
        """Forward the received messages; call this every `POLL_S`."""
        for topic in self._topics:
            topic.poll()

    def destroy(self) -> None:
        """Unsubscribe."""
        for topic in self._topics:
            topic.destroy()


class _Topic:
    """The subscriptions to one topic; they all have the same type."""

    def __init__(self, node: Node, name: str, take: Take) -> None:
        self._node = node
        self._name = name
        self._take = take
        self._group = Polled()
        self._subscriptions: dict[_Terms, Any] = {}
        self._type = ''
        self._qos = ''
        # Publisher count at the last check; None forces a new check.
        self._publishers: int | None = None
        # The subscription that first received each recent message, by timestamp and sequence
        # number.
        self._seen: OrderedDict[tuple[int, int | None], _Terms] = OrderedDict()
        self._warned: set[str] = set()

    def follow_publishers(self) -> None:
        """Match the subscriptions to the current publishers; keep them if there are none."""
        found = self._node.get_publishers_info_by_topic(self._name)
        self._publishers = len(found)
        if not found:
            return
        types = {each.topic_type for each in found}
        if self._type not in types:
            # Fast DDS allows a node only one type for a topic.
            self.destroy()
            self._type = found[0].topic_type
        for other in types - {self._type}:
            self._warn(f'messages of {other} are not captured while {self._type} is published')
        offered = [each.qos_profile for each in found if each.topic_type == self._type]
        self._qos = qos_text(offered)
        profiles = [matching_qos([each], DEPTH) for each in offered]
        wanted = {(each.reliability, each.durability): each for each in profiles}
        try:
            for terms in wanted.keys() - self._subscriptions.keys():
                self._subscriptions[terms] = self._node.create_subscription(
                    message_type(self._type),
                    self._name,
                    lambda _: None,
                    wanted[terms],
                    callback_group=self._group,
                    event_callbacks=SubscriptionEventCallbacks(incompatible_qos=self._look_soon),
                    raw=True,
                )
        except (ValueError, rclpy_implementation.RCLError) as error:
            # The next check retries.
            self._warn(f'cannot capture the topic: {error}')
            return
        self._unsubscribe(self._subscriptions.keys() - wanted.keys())

    def _look_soon(self, _event: object) -> None:
        self._publishers = None

    def poll(self) -> None:
        """Forward the received messages."""
        # Counting is cheap, and detects a new publisher before its messages are recorded with the
        # old QoS.
        if self._node.count_publishers(self._name) != self._publishers:
            self.follow_publishers()
        self._drain()

    def destroy(self) -> None:
        """Forward the remaining messages and unsubscribe."""
        self._unsubscribe(set(self._subscriptions))

    def _unsubscribe(self, unwanted: set[_Terms]) -> None:
        if unwanted:
            self._drain()
        for terms in unwanted:
            self._node.destroy_subscription(self._subscriptions.pop(terms))

    def _drain(self) -> None:
        messages = [each for terms in self._subscriptions for each in self._received(terms)]
        if len(self._subscriptions) > 1:
            messages.sort(key=lambda each: each[1])
        while len(self._seen) > 2 * DEPTH:
            self._seen.popitem(last=False)
        if messages:
            kind = next(iter(self._subscriptions.values())).msg_type
            self._take(self._name, kind, self._qos, messages)

    def _received(self, terms: _Terms) -> list[tuple[bytes, int]]:
        """Take the messages of a subscription, except those that another one has delivered."""
        subscription = self._subscriptions[terms]
        take, kind = subscription.handle.take_message, subscription.msg_type
        messages: list[tuple[bytes, int]] = []
        for _ in range(DEPTH):
            found = take(kind, True)
            if found is None:
                return messages
            data, info = found
            published_ns = max(0, info['source_timestamp']) or time.time_ns()
            identity = (published_ns, info['publication_sequence_number'])
            if self._seen.setdefault(identity, terms) == terms:
                messages.append((data, published_ns))
        self._node.get_logger().warning(
            f'{self._name} is published faster than it can be captured; messages may be lost',
            throttle_duration_sec=60.0,
        )
        return messages

    def _warn(self, text: str) -> None:
        if text not in self._warned:
            self._warned.add(text)
            self._node.get_logger().warning(f'{self._name}: {text}')
