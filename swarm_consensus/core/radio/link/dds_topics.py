"""
The bare DDS participant of the private link, and its topics.

DDS announces every endpoint to every participant, so a member has few: one topic for broadcast
frames of all classes, and one inbox. Direct frames take the detours of the shared link
(inbox_topics.py). All stations subscribe to one more topic, so a robot reaches a new station
at once, without a new publisher and without a copy for other robots.
"""

from __future__ import annotations

from collections.abc import Iterator
import time
from typing import Any

from rclpy.context import Context
from rclpy.guard_condition import GuardCondition
from rclpy.impl.implementation_singleton import rclpy_implementation as _rclpy
from rclpy.parameter import Parameter
from rclpy.qos import QoSProfile, ReliabilityPolicy

from swarm_consensus.core.radio.link.inbox_topics import (
    InboxPublishers,
    expected_receivers,
    group_topic,
    inbox_topic,
)
from swarm_consensus.core.radio.link.settings import LinkSettings
from swarm_consensus.core.ros.patches.node_internals import NodeWithoutParameterEvents
from swarm_consensus.core.ros.patches.packet_marks import DdsMarker, Publish
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.msg import Frame as FrameMessage

# The names are below those of the shared link, so that one listener serves both.
_PREFIX = '/swarm/frames/'
_ALL = f'{_PREFIX}control'
_FOR_STATIONS = f'{_PREFIX}stations'


class _BareNode(NodeWithoutParameterEvents):
    """A node without any endpoint of its own."""

    def __init__(self, context: Context) -> None:
        super().__init__(
            'link',
            context=context,
            use_global_arguments=False,
            enable_rosout=False,
            start_parameter_services=False,
            parameter_overrides=[Parameter('start_type_description_service', value=False)],
        )


class DdsTopics:
    """
    The endpoints of one member.

    One thread may call `send` and `prune`, and another `receive` and `subscribe_new_topics`.

    :ivar marker: marks the frames that `send` publishes.
    """

    def __init__(self, context: Context, settings: LinkSettings) -> None:
        self._context = context
        self._node = _BareNode(context)
        self.marker = DdsMarker({} if settings.role == 'listener' else settings.marks)
        self._is_listener = settings.role == 'listener'
        best_effort = ReliabilityPolicy.BEST_EFFORT
        reliability = ReliabilityPolicy.RELIABLE if settings.reliable else best_effort
        depth = settings.depth + 2 * len(settings.robots)
        self._qos = QoSProfile(
            depth=depth, reliability=best_effort if self._is_listener else reliability
        )
        self._subscriptions: dict[str, Any] = {}
        self._wake_condition = GuardCondition(None, None, context)
        self._wait_set: Any = None
        name = settings.name
        self._subscribe(
            *{
                'robot': (inbox_topic(_ALL, name), group_topic(_ALL, name), _ALL),
                'station': (inbox_topic(_FOR_STATIONS, name), _FOR_STATIONS, _ALL),
                'listener': (_ALL,),
            }[settings.role]
        )
        # A reliable subscription matches only a reliable publisher.
        self._broadcast_qos = QoSProfile(depth=depth, reliability=reliability)
        self._to_all: Publish | None = None
        if not self._is_listener:
            self._advertise(settings)

    def _advertise(self, settings: LinkSettings) -> None:
        node = self._node
        qos = self._qos
        others = set(settings.robots) - {settings.name}
        receivers = sorted(others)
        if settings.role == 'robot':
            receivers = expected_receivers(settings.name, settings.robots, settings.voters_max)
        marker = self.marker
        self._broadcaster()
        self._stations_publisher = node.create_publisher(FrameMessage, _FOR_STATIONS, qos).handle
        self._to_stations = marker.publish_function(self._stations_publisher)
        self._robots = InboxPublishers(
            node, _ALL, qos, receivers, others, clock=time.monotonic, marker=marker
        )
        self._stations = InboxPublishers(
            node, _FOR_STATIONS, qos, receivers=(), others=(), clock=time.monotonic, marker=marker
        )
        self._named_robots = others

    def _broadcaster(self) -> Publish:
        """Return the function that publishes to all. A listener creates it only when it sends."""
        if self._to_all is None:
            publisher = self._node.create_publisher(FrameMessage, _ALL, self._broadcast_qos)
            self._to_all = self.marker.publish_function(publisher.handle)
        return self._to_all

    def _subscribe(self, *topics: str) -> None:
        for topic in topics:
            subscription = self._node.create_subscription(
                FrameMessage, topic, lambda _data: None, self._qos, raw=True
            )
            self._subscriptions[topic] = subscription.handle
        with self._context.handle:
            count = len(self._subscriptions)
            # The counts are: subscriptions, guard conditions, timers, clients, services and events.
            self._wait_set = _rclpy.WaitSet(count, 1, 0, 0, 0, 0, self._context.handle)
        self._by_pointer = {handle.pointer: handle for handle in self._subscriptions.values()}

    def destroy(self) -> None:
        """Destroy the participant, which tells the other members that it leaves."""
        self._wait_set.destroy_when_not_in_use()
        self._wake_condition.destroy()
        if not self._is_listener:
            self._robots.destroy()
            self._stations.destroy()
        destroy_last_node(self._node)

    def send(self, receiver: str, data: bytes) -> None:
        """Publish a serialized frame for one member, or for all if `receiver` is empty."""
        if not receiver:
            self._broadcaster()(data)
        elif receiver in self._named_robots or self._robots.has_inbox(receiver):
            self._robots.send(receiver, data, self._broadcaster())
        elif self._has_several_stations() and self._stations.has_inbox(receiver):
            self._stations.send(receiver, data, self._to_stations)
        else:
            self._to_stations(data)

    def _has_several_stations(self) -> bool:
        return bool(self._stations_publisher.get_subscription_count() > 1)

    def prune(self) -> None:
        """Destroy the publishers for stations that have left."""
        if not self._is_listener:
            self._stations.prune()

    def receive(self, timeout_s: float) -> Iterator[bytes]:
        """Wait until frames arrive, `wake` is called or the timeout expires, and yield them."""
        wait_set = self._wait_set
        wait_set.clear_entities()
        for handle in self._by_pointer.values():
            wait_set.add_subscription(handle)
        wait_set.add_guard_condition(self._wake_condition.handle)
        wait_set.wait(int(timeout_s * 1e9))
        for pointer in wait_set.get_ready_entities('subscription'):
            # The limit keeps a flood on one topic from starving the others.
            for _ in range(self._qos.depth):
                taken = self._by_pointer[pointer].take_message(FrameMessage, True)
                if taken is None:
                    break
                yield taken[0]

    def wake(self) -> None:
        """Interrupt `receive`; thread-safe."""
        self._wake_condition.trigger()

    def subscribe_new_topics(self) -> None:
        """Subscribe a listener to the frame topics that have appeared."""
        if self._is_listener:
            new = [
                topic
                for topic, kinds in self._node.get_topic_names_and_types()
                if topic.startswith(_PREFIX)
                and topic not in self._subscriptions
                and kinds == ['swarm_consensus/msg/Frame']
            ]
            if new:
                self._subscribe(*new)
