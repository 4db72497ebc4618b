"""
Reports peers that use a topic of a node with another type, or with incompatible QoS.

DDS delivers nothing between such endpoints. Its events neither name the peer nor report when the
mismatch is resolved, and Fast DDS has none for types, so this module reads the ROS graph. A query's
cost grows with the whole graph, so topics are checked round-robin within a CPU budget: a large
graph delays the report instead of raising the load.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Sequence
import time
from typing import Any

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus, KeyValue
from rclpy.callback_groups import MutuallyExclusiveCallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.exceptions import InvalidHandle
from rclpy.node import Node
from rclpy.publisher import Publisher
from rclpy.qos import QoSCompatibility, qos_check_compatible
from rclpy.subscription import Subscription

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import TOPIC_QOS, TOPIC_TYPE

PERIOD_S = 2.0
# Average CPU time for graph queries in one period.
BUDGET_S = 0.002
# Grace period for endpoints that adapt to their peers.
GRACE_S = 3.0
DIAGNOSTICS_DEPTH = 10
_QOS = 'incompatible QoS:'

# The name of a topic before remapping, and whether the node subscribes to it.
_Key = tuple[str, bool]


class TopicMismatches:
    """
    Checks a node's topics and reports mismatches in its log and on /diagnostics.

    :param endpoints: returns the node's current publishers and subscriptions.
    """

    def __init__(
        self, node: Node, endpoints: Callable[[], Iterable[Publisher | Subscription]]
    ) -> None:
        self._node = node
        self._endpoints = endpoints
        self._unchecked: deque[_Key] = deque()
        self._budget_s = 0.0
        # When each mismatch was first seen, by its description.
        self._since_s: dict[_Key, dict[str, float]] = {}
        self._reported: dict[_Key, set[str]] = {}
        # Created at the first mismatch: each endpoint costs discovery traffic.
        self._publisher: Publisher | None = None
        self._timer = node.create_timer(
            PERIOD_S,
            lambda: self.check(time.monotonic()),
            callback_group=MutuallyExclusiveCallbackGroup(),
            clock=Clock(clock_type=ClockType.STEADY_TIME),
        )

    def check(self, now_s: float) -> None:
        """Check as many topics as the budget allows, and publish the result."""
        endpoints = {
            (each.topic, isinstance(each, Subscription)): each for each in self._endpoints()
        }
        if not self._unchecked:
            self._unchecked.extend(dict.fromkeys([*endpoints, *self._since_s]))
        self._budget_s = min(self._budget_s, 0.0) + BUDGET_S
        while self._unchecked and self._budget_s > 0.0:
            key = self._unchecked.popleft()
            start_s = time.thread_time()
            try:
                found = mismatches(self._node, endpoints[key]) if key in endpoints else []
            except InvalidHandle:
                # Another thread destroyed the endpoint, so it has no mismatches.
                found = []
            self._budget_s -= time.thread_time() - start_s
            self._record_mismatches(key, found, now_s)
        self._publish_diagnostics()

    def _record_mismatches(self, key: _Key, found: Sequence[str], now_s: float) -> None:
        before = self._since_s.pop(key, {})
        reported = self._reported.pop(key, set())
        since_s = {text: before.get(text, now_s) for text in found}
        lasting = {text for text in found if now_s - since_s[text] >= GRACE_S}
        for text in sorted(lasting - reported):
            self._node.get_logger().warning(text)
        for text in sorted(reported - lasting):
            self._node.get_logger().info(f'resolved: {text}')
        if found:
            self._since_s[key] = since_s
            self._reported[key] = lasting

    def _publish_diagnostics(self) -> None:
        node = self._node
        texts = sorted({text for each in self._reported.values() for text in each})
        if self._publisher is None:
            if not texts:
                return
            self._publisher = node.create_publisher(
                DiagnosticArray, '/diagnostics', DIAGNOSTICS_DEPTH
            )
        status = DiagnosticStatus(
            level=DiagnosticStatus.WARN if texts else DiagnosticStatus.OK,
            name=f'{node.get_fully_qualified_name()}: topics',
            message=texts[0] if texts else 'no mismatch of type or QoS is known',
            hardware_id=node.get_namespace().strip('/'),
            values=[KeyValue(key=f'mismatch {n}', value=text) for n, text in enumerate(texts, 1)],
        )
        if texts:
            # Imported late, since most nodes have no mismatch.
            from swarm_consensus.core.ros.silent_topics import findings_value

            status.values.append(findings_value(map(_finding, texts)))
        array = DiagnosticArray(status=[status])
        array.header.stamp = node.get_clock().now().to_msg()
        self._publisher.publish(array)

    def destroy(self) -> None:
        """Stop checking and reporting."""
        self._node.destroy_timer(self._timer)
        if self._publisher is not None:
            self._node.destroy_publisher(self._publisher)


def mismatches(node: Node, endpoint: Publisher | Subscription) -> list[str]:
    """
    Describe the peers on the topic of an endpoint that cannot communicate with its node.

    A publisher reaches a node if it matches any subscription of that node.
    """
    topic = endpoint.topic_name
    subscribes = isinstance(endpoint, Subscription)
    if subscribes:
        all_match = node.count_publishers(topic) == endpoint.get_publisher_count()
    else:
        all_match = node.count_subscribers(topic) == endpoint.get_subscription_count()
    if all_match:
        return []
    # Unlike the counts, these queries remap the name. The node's own QoS also comes from the graph,
    # where defaults and overrides are resolved.
    readers: dict[str, list[Any]] = {}
    for each in node.get_subscriptions_info_by_topic(endpoint.topic):
        readers.setdefault(_node_name(each), []).append(each)
    own = node.get_fully_qualified_name()
    found = []
    for publisher in node.get_publishers_info_by_topic(endpoint.topic):
        writer = _node_name(publisher)
        for reader, subscriptions in readers.items():
            if (reader if subscribes else writer) == own:
                reasons = [_incompatibility(publisher, each) for each in subscriptions]
                if all(reasons):
                    found.append(f'{topic}: {reader} gets nothing from {writer}: {min(reasons)}')
    return found


def _finding(mismatch: str) -> Finding:
    if _QOS in mismatch:
        fix = 'let the publisher offer at least what the subscription requests'
        return TOPIC_QOS.finding(mismatch, fix)
    return TOPIC_TYPE.finding(mismatch, 'change the type at one end, or choose another topic')


def _node_name(info: Any) -> str:
    return f'{info.node_namespace.rstrip("/")}/{info.node_name}'


def _incompatibility(publisher: Any, subscription: Any) -> str:
    """Return why two endpoints of the graph do not match; '' if no reason is known."""
    if publisher.topic_type != subscription.topic_type:
        return f'published as {publisher.topic_type}, subscribed as {subscription.topic_type}'
    verdict, reason = qos_check_compatible(publisher.qos_profile, subscription.qos_profile)
    if verdict != QoSCompatibility.ERROR:
        return ''
    return f'{_QOS}{reason.replace("ERROR:", "").rstrip(";")}'
