"""`key_events` creates no messages without subscribers, and late subscribers miss nothing."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
import rclpy
from rclpy.context import Context
from rclpy.executors import SingleThreadedExecutor
from rclpy.lifecycle import LifecycleNode
from rclpy.qos import DurabilityPolicy, QoSProfile
from swarm_testing.polling import spin_until

from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.features.keyvalue.node import convert
from swarm_consensus.features.keyvalue.node.key_events import KeyEvents
from swarm_consensus.features.keyvalue.protocol.operations import Event, EventKind
from swarm_consensus.msg import KeyEvent

LATCHED = QoSProfile(depth=100, durability=DurabilityPolicy.TRANSIENT_LOCAL)
DEPTH = 3


def change(number: int) -> Event:
    return Event(EventKind.PUT, f'k{number}', bytes([number]), 1, number)


class Topic:
    """The `key_events` topic of one node, with helpers for late subscribers."""

    def __init__(self, context: Context) -> None:
        self._node = LifecycleNode('robot', context=context)
        self._executor = SingleThreadedExecutor(context=context)
        self._executor.add_node(self._node)
        self._node.trigger_configure()
        self.events = KeyEvents(self._node, DEPTH)  # type: ignore[arg-type]
        self._node.trigger_activate()

    def subscribe(self) -> list[tuple[int, int, str]]:
        received: list[tuple[int, int, str]] = []

        def take(message: KeyEvent) -> None:
            received.append((message.sequence, message.index, message.key))

        self._node.create_subscription(KeyEvent, 'key_events', take, LATCHED)
        return received

    def turn_until(self, received: list[tuple[int, int, str]], count: int) -> None:
        spin_until(self._executor, lambda: len(received) >= count)

    def end(self) -> None:
        self._executor.shutdown()
        destroy_last_node(self._node)


@pytest.fixture
def topic(ros_environment: dict[str, str]) -> Iterator[Topic]:
    context = Context()
    rclpy.init(context=context)
    topic = Topic(context)
    yield topic
    topic.end()
    context.try_shutdown()


def test_key_events_are_built_only_with_a_subscriber_which_gets_the_latest(
    topic: Topic, monkeypatch: pytest.MonkeyPatch
) -> None:
    made = []
    to_message = convert.event_to_message

    def counted(*arguments: object) -> KeyEvent:
        made.append(arguments)
        return to_message(*arguments)  # type: ignore[arg-type]

    monkeypatch.setattr(convert, 'event_to_message', counted)
    topic.events.publish([change(n) for n in (1, 2, 3, 4)])
    topic.events.publish([change(5)])
    assert not made
    # A new subscriber alone triggers publication, without any further change.
    first = topic.subscribe()
    topic.turn_until(first, DEPTH)
    assert first == [(3, 3, 'k3'), (4, 4, 'k4'), (5, 5, 'k5')]
    topic.events.publish([change(6)])
    topic.turn_until(first, DEPTH + 1)
    assert first[DEPTH:] == [(6, 6, 'k6')]
    second = topic.subscribe()
    topic.turn_until(second, DEPTH)
    assert second == [(4, 4, 'k4'), (5, 5, 'k5'), (6, 6, 'k6')]
    assert len(made) == DEPTH + 1


def test_key_events_report_a_gap_in_order_and_restart_the_sequence_on_activation(
    topic: Topic,
) -> None:
    topic.events.publish([change(1)])
    topic.events.begin()
    topic.events.publish([change(7)])
    topic.events.publish([9])
    received = topic.subscribe()
    topic.turn_until(received, 2)
    assert received == [(1, 7, 'k7'), (2, 9, '')]
