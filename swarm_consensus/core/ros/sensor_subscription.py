"""
A sensor subscription that matches the reliability of its publishers.

A best-effort subscription matches every publisher, but DDS drops most messages that exceed its
buffers. A reliable one receives them, but does not match a best-effort publisher.

rclpy's EventsExecutor crashes if a subscription is destroyed while it receives message-lost events.
Only the final subscription, which is never replaced, registers for them.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from rclpy.callback_groups import CallbackGroup
from rclpy.event_handler import SubscriptionEventCallbacks
from rclpy.node import Node
from rclpy.qos import HistoryPolicy, QoSPolicyKind, QoSProfile, ReliabilityPolicy
from rclpy.qos_overriding_options import QoSOverridingOptions

from swarm_consensus.core.ros.parameters import FOREIGN_PREFIX, NodeParameters
from swarm_consensus.core.ros.qos import NO_EVENTS

AUTO = 'auto'


class SensorSubscription:
    """
    Subscribes to a sensor; call `follow_publishers` periodically.

    :param reliability: `best_effort`, `reliable`, or `auto`: best effort until publishers are
        found, then reliable for as long as all of them are.
    :param settings: node parameters; a QoS override for reliability takes precedence.
    :param lost: callback for message-lost events.
    :param raw: whether `receive` gets serialized messages.
    """

    def __init__(
        self,
        node: Node,
        message_type: type,
        topic: str,
        receive: Callable[[Any], None],
        *,
        depth: int,
        reliability: str,
        settings: NodeParameters,
        lost: Callable[[Any], None],
        group: CallbackGroup,
        raw: bool = False,
    ) -> None:
        self._node = node
        self._topic = topic
        self.topic_name: str = node.resolve_topic_name(topic)
        override = f'{FOREIGN_PREFIX}{self.topic_name}.subscription.reliability'
        overridden = settings.is_given(override)
        self._follows = reliability == AUTO and not overridden
        # rclpy declares an override once and would apply it to later subscriptions too.
        kinds = [QoSPolicyKind.HISTORY, QoSPolicyKind.DEPTH]
        if overridden:
            kinds.append(QoSPolicyKind.RELIABILITY)

        def subscribe(reliability: ReliabilityPolicy, last: bool) -> Any:
            events = SubscriptionEventCallbacks(message_lost=lost) if last else NO_EVENTS
            return node.create_subscription(
                message_type,
                topic,
                receive,
                QoSProfile(history=HistoryPolicy.KEEP_LAST, depth=depth, reliability=reliability),
                callback_group=group,
                event_callbacks=events,
                qos_overriding_options=QoSOverridingOptions(kinds),
                raw=raw,
            )

        self._subscribe = subscribe
        self._reliability = ReliabilityPolicy.BEST_EFFORT
        if reliability == 'reliable':
            self._reliability = ReliabilityPolicy.RELIABLE
        self._subscription = subscribe(self._reliability, not self._follows)

    def follow_publishers(self) -> None:
        """Resubscribe to match the publishers; a switch to best effort is final."""
        if not self._follows:
            return
        # The query remaps the name.
        found = self._node.get_publishers_info_by_topic(self._topic)
        if not found:
            return
        reliable = all(
            publisher.qos_profile.reliability == ReliabilityPolicy.RELIABLE for publisher in found
        )
        wanted = ReliabilityPolicy.RELIABLE if reliable else ReliabilityPolicy.BEST_EFFORT
        changed = wanted != self._reliability
        if reliable and not changed:
            return
        self._follows = reliable
        self._reliability = wanted
        self.destroy()
        self._subscription = self._subscribe(wanted, not reliable)
        if changed:
            how = 'reliably' if reliable else 'with best effort'
            self._node.get_logger().info(
                f'receiving {self.topic_name} {how}, to match its publishers'
            )

    def destroy(self) -> None:
        """Unsubscribe."""
        self._node.destroy_subscription(self._subscription)
