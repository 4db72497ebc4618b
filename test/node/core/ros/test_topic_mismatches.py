"""Every node names the peers whose type or QoS does not match, and only those."""

from __future__ import annotations

from collections.abc import Iterator
import itertools
from types import SimpleNamespace
from unittest.mock import Mock

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus
import pytest
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy
from std_msgs.msg import Int32, String
from swarm_testing.node_probe import NodeProbe

from swarm_consensus.core.ros import topic_mismatches
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.matched_subscription import MatchedSubscription
from swarm_consensus.core.ros.topic_mismatches import BUDGET_S, GRACE_S, TopicMismatches, mismatches

LATCHED = QoSProfile(depth=1, durability=DurabilityPolicy.TRANSIENT_LOCAL)
WEAK = QoSProfile(depth=1, reliability=ReliabilityPolicy.BEST_EFFORT)


@pytest.fixture
def probe(ros_environment: dict[str, str]) -> Iterator[NodeProbe]:
    with NodeProbe('/') as probe:
        yield probe


@pytest.fixture
def node(probe: NodeProbe) -> Iterator[ManagedNode]:
    """A node with chained remappings, as when it is inserted between two others."""
    remaps = ['--ros-args', '-r', 'in:=a', '-r', 'a:=b']
    node = ManagedNode('own', context=probe.context, cli_args=remaps)
    probe.add(node)
    yield node
    node.end()
    probe.remove(node)
    node.destroy_node()


def test_mismatches_are_reported_in_both_directions_until_they_end(
    probe: NodeProbe, node: ManagedNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(topic_mismatches, 'PERIOD_S', 0.05)
    monkeypatch.setattr(topic_mismatches, 'GRACE_S', 0.0)
    reports = probe.collect(DiagnosticArray, '/diagnostics')
    own = [node.create_subscription(String, topic, lambda _: None, 1) for topic in ('in', 'c')]
    for topic in ('a', 'd'):
        node.create_lifecycle_publisher(String, topic, 1)
    node.start()
    with NodeProbe('/', 'peer') as peer:
        peer.publisher(Int32, 'a')
        peer.collect(Int32, 'b')
        peer.publisher(String, 'c', WEAK)
        peer.collect(String, 'd', LATCHED)
        expected = [
            '/a: /own gets nothing from /peer: published as std_msgs/msg/Int32, subscribed as std',
            '/b: /peer gets nothing from /own: published as std_msgs/msg/String, subscribed as std',
            '/c: /own gets nothing from /peer: incompatible QoS: Best effort publisher',
            '/d: /peer gets nothing from /own: incompatible QoS: Volatile publisher',
        ]
        probe.wait_for(lambda: all(text in str(reports[-1:]) for text in expected))
        status = reports[-1].status[0]
        assert (status.level, status.name) == (DiagnosticStatus.WARN, '/own: topics')
        node.destroy_subscription(own[0])
        probe.wait_for(lambda: len(reports[-1].status[0].values) == 4)
    probe.wait_for(lambda: reports[-1].status[0].level == DiagnosticStatus.OK)
    node.trigger_deactivate()
    assert not list(node.timers)


def test_one_matching_subscription_of_a_node_is_enough(probe: NodeProbe, node: ManagedNode) -> None:
    button = probe.publisher(String, 'button', WEAK)
    latched = node.create_subscription(String, 'button', lambda _: None, LATCHED)
    probe.wait_for(lambda: mismatches(node, latched) and mismatches(probe.node, button))
    node.create_subscription(String, 'button', lambda _: None, WEAK)
    probe.wait_for(lambda: not mismatches(node, latched) and not mismatches(probe.node, button))


def test_a_matched_subscription_is_remapped_once(probe: NodeProbe, node: ManagedNode) -> None:
    publisher = probe.publisher(String, 'a')
    probe.wait_for(lambda: node.count_publishers('/a'))
    MatchedSubscription(node, 'in', (String,), Mock(), Mock(), node.default_callback_group)
    probe.wait_for_subscriber(publisher)


def test_only_a_persistent_mismatch_is_logged_and_only_once(
    node: ManagedNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    found = [['adapts'], [], ['adapts', 'lasts'], ['lasts'], ['lasts']]
    monkeypatch.setattr(topic_mismatches, 'mismatches', Mock(side_effect=found))
    monkeypatch.setattr(topic_mismatches, 'BUDGET_S', 1e6)
    monkeypatch.setattr(node, 'get_logger', Mock())
    watch = TopicMismatches(node, lambda: [SimpleNamespace(topic='a')])
    for turn in range(len(found)):
        watch.check(turn * GRACE_S)
    node.get_logger().warning.assert_called_once_with('lasts')


def test_slow_graph_queries_run_round_robin_within_the_time_budget(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    query, node, cpu_s = Mock(return_value=[]), Mock(), itertools.count(0.0, 4.1 * BUDGET_S)
    monkeypatch.setattr(topic_mismatches, 'mismatches', query)
    monkeypatch.setattr(topic_mismatches, 'time', SimpleNamespace(thread_time=cpu_s.__next__))
    watch = TopicMismatches(node, lambda: [SimpleNamespace(topic=name) for name in 'abc'])
    for turn in range(20):
        watch.check(turn)
    assert ''.join(call.args[1].topic for call in query.call_args_list) == 'abcab'
    node.create_publisher.assert_not_called()
