"""
The subscription to a sensor, as reliable as those who publish it.

A best-effort subscription hears every publisher, but DDS loses most messages that do not fit into
its buffers. A reliable one gets them whole, and hears nothing of a best-effort publisher.

rclpy's EventsExecutor crashes where a subscription that is told of lost messages is destroyed while
they come. So one that may be replaced is not told of them, and one that is told is the last.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from rclpy.callback_groups import CallbackGroup
from rclpy.event_handler import SubscriptionEventCallbacks
from rclpy.node import Node
from rclpy.qos import HistoryPolicy, QoSPolicyKind, QoSProfile, ReliabilityPolicy
from rclpy.qos_overriding_options import QoSOverridingOptions

from swarm_consensus.nodes.parameters import FOREIGN_PREFIX, NodeParameters

AUTO = 'auto'
NO_EVENTS = SubscriptionEventCallbacks(use_default_callbacks=False)


class SensorSubscription:
    """
    Subscribes to a sensor; `follow_publishers` has to be called from time to time.

    :param reliability: `best_effort`, `reliable`, or `auto`: best effort until publishers are
        found, then reliable for as long as all of them are.
    :param settings: parameters of the node; a reliability among its QoS overrides comes first.
    :param lost: called with the event when messages were lost on the way.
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
    ) -> None:
        self._node = node
        self._topic = topic
        self.topic_name: str = node.resolve_topic_name(topic)
        override = f'{FOREIGN_PREFIX}{self.topic_name}.subscription.reliability'
        overridden = settings.is_given(override)
        self._follows = reliability == AUTO and not overridden
        # rclpy declares an override once, and would hold a later subscription to it.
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
            )

        self._subscribe = subscribe
        self._reliability = ReliabilityPolicy.BEST_EFFORT
        if reliability == 'reliable':
            self._reliability = ReliabilityPolicy.RELIABLE
        self._subscription = subscribe(self._reliability, not self._follows)

    def follow_publishers(self) -> None:
        """Subscribe again where those who publish ask for it; after best effort, never again."""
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
        self._follows, self._reliability = reliable, wanted
        self.destroy()
        self._subscription = self._subscribe(wanted, not reliable)
        if changed:
            how = 'reliably' if reliable else 'with best effort'
            self._node.get_logger().info(f'{self.topic_name} is taken {how}, as it is published')

    def destroy(self) -> None:
        """Unsubscribe."""
        self._node.destroy_subscription(self._subscription)
