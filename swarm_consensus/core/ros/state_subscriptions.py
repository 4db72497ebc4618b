"""
Receives a state from publishers of any reliability and durability.

No single subscription matches them all: a volatile one misses a latched value, a latched one does
not match a volatile publisher, and a reliable one does not match best effort. A node therefore
keeps its permanent volatile subscription, and this module adds one for each other QoS while a
publisher offers it.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from rclpy.callback_groups import CallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.node import Node
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy

from swarm_consensus.core.ros.qos import NO_EVENTS

_Policies = tuple[ReliabilityPolicy, DurabilityPolicy]


class StateSubscriptions:
    """
    The additional subscriptions to one topic.

    :param callback: message callback; it may receive duplicates.
    :param permanent: QoS of the node's own subscription.
    :param period_s: time between two checks of the publishers.
    :ivar latched: the last message of a latched publisher; None when there is no such publisher.
    """

    def __init__(
        self,
        node: Node,
        kind: Any,
        topic: str,
        callback: Callable[[Any], object],
        permanent: QoSProfile,
        group: CallbackGroup,
        period_s: float = 1.0,
    ) -> None:
        self._node = node
        self._kind = kind
        # Use the absolute name: a name conflict drops messages on relative names, and a latched
        # value arrives only once.
        self._topic = node.resolve_topic_name(topic, only_expand=True)
        self._remapped_topic = node.resolve_topic_name(topic)
        self._callback = callback
        self._group = group
        self._depth = permanent.depth
        self._covered = {
            (reliability, DurabilityPolicy.VOLATILE)
            for reliability in (ReliabilityPolicy.RELIABLE, permanent.reliability)
        }
        self._subscriptions: dict[_Policies, Any] = {}
        self._destroyed = False
        self.latched: Any = None
        clock = Clock(clock_type=ClockType.STEADY_TIME)
        self._timer = node.create_timer(
            period_s, self._match_publishers, callback_group=group, clock=clock
        )

    def destroy(self) -> None:
        """Destroy the timer and the subscriptions."""
        self._destroyed = True
        self._node.destroy_timer(self._timer)
        while self._subscriptions:
            self._node.destroy_subscription(self._subscriptions.popitem()[1])

    def _match_publishers(self) -> None:
        if self._destroyed:
            return
        # Counting is far cheaper than the query, and most robots have no publisher.
        if not self._subscriptions and not self._node.count_publishers(self._remapped_topic):
            return
        offered = {
            (each.qos_profile.reliability, each.qos_profile.durability)
            for each in self._node.get_publishers_info_by_topic(self._topic)
        }
        for policies in self._subscriptions.keys() - offered:
            self._node.destroy_subscription(self._subscriptions.pop(policies))
        if all(durability != DurabilityPolicy.TRANSIENT_LOCAL for _, durability in offered):
            self.latched = None
        for reliability, durability in offered - self._covered - self._subscriptions.keys():
            if durability == DurabilityPolicy.UNKNOWN:
                # A publisher outside ROS offers a durability that ROS cannot request.
                continue
            self._subscriptions[reliability, durability] = self._node.create_subscription(
                self._kind,
                self._topic,
                partial(self._on_message, durability),
                QoSProfile(depth=self._depth, reliability=reliability, durability=durability),
                callback_group=self._group,
                event_callbacks=NO_EVENTS,
            )

    def _on_message(self, durability: DurabilityPolicy, message: Any) -> None:
        if durability == DurabilityPolicy.TRANSIENT_LOCAL:
            self.latched = message
        self._callback(message)
