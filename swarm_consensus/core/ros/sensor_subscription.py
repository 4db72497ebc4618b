"""
A sensor subscription that matches the reliability of its publishers.

A best-effort subscription matches every publisher, but DDS drops most messages that exceed its
buffers. A reliable one receives them, but does not match a best-effort publisher.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node
from rclpy.qos import HistoryPolicy, QoSPolicyKind, QoSProfile, ReliabilityPolicy
from rclpy.qos_overriding_options import QoSOverridingOptions

from swarm_consensus.core.ros.managed import Polled
from swarm_consensus.core.ros.parameters import FOREIGN_PREFIX, NodeParameters
from swarm_consensus.core.ros.qos import NO_EVENTS
from swarm_consensus.core.ros.sensor_reader import SensorReader

AUTO = 'auto'


class SensorSubscription:
    """
    Subscribes to a sensor; call `follow_publishers` periodically.

    :param receive: a callback, which the executor calls in `group`, or a reader, which takes the
        messages itself.
    :param reliability: `best_effort`, `reliable`, or `auto`: best effort until publishers are
        found, then reliable for as long as all of them are.
    :param settings: node parameters; a QoS override for reliability takes precedence.
    :param raw: whether the callback gets the serialized messages.
    """

    def __init__(
        self,
        node: Node,
        message_type: type,
        topic: str,
        receive: Callable[[Any], None] | SensorReader,
        *,
        depth: int,
        reliability: str,
        settings: NodeParameters,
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
        reader = receive if isinstance(receive, SensorReader) else None
        self._reader = reader

        def subscribe(reliability: ReliabilityPolicy) -> Any:
            subscription = node.create_subscription(
                message_type,
                topic,
                receive if reader is None else lambda _: None,
                QoSProfile(history=HistoryPolicy.KEEP_LAST, depth=depth, reliability=reliability),
                callback_group=group if reader is None else Polled(),
                event_callbacks=NO_EVENTS,
                qos_overriding_options=QoSOverridingOptions(kinds),
                raw=raw,
            )
            if reader is not None:
                reader.start(subscription)
            return subscription

        self._subscribe = subscribe
        self._subscription = subscribe(
            ReliabilityPolicy.RELIABLE
            if reliability == 'reliable'
            else ReliabilityPolicy.BEST_EFFORT
        )

    @property
    def is_reliable(self) -> bool:
        """Return whether the subscription is reliable now."""
        return bool(self._subscription.qos_profile.reliability == ReliabilityPolicy.RELIABLE)

    @property
    def has_publisher(self) -> bool:
        """Return whether a publisher matches the subscription."""
        return bool(self._subscription.get_publisher_count())

    def are_publishers_reliable(self) -> bool | None:
        """Return whether all publishers are reliable; None if there is none."""
        # The query remaps the name.
        found = self._node.get_publishers_info_by_topic(self._topic)
        if not found:
            return None
        return all(each.qos_profile.reliability == ReliabilityPolicy.RELIABLE for each in found)

    def follow_publishers(self) -> None:
        """Resubscribe to match the publishers; a switch to best effort is final."""
        if not self._follows or (reliable := self.are_publishers_reliable()) is None:
            return
        self._follows = reliable
        if reliable == self.is_reliable:
            return
        self.destroy()
        self._subscription = self._subscribe(
            ReliabilityPolicy.RELIABLE if reliable else ReliabilityPolicy.BEST_EFFORT
        )
        how = 'reliably' if reliable else 'with best effort'
        self._node.get_logger().info(f'receiving {self.topic_name} {how}, to match its publishers')

    def destroy(self) -> None:
        """Unsubscribe."""
        if self._reader is not None:
            self._reader.stop()
        self._node.destroy_subscription(self._subscription)
