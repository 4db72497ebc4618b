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
from rclpy.qos import DurabilityPolicy, HistoryPolicy, QoSPolicyKind, QoSProfile, ReliabilityPolicy
from rclpy.qos_overriding_options import QoSOverridingOptions

from swarm_consensus.core.ros.managed import Polled
from swarm_consensus.core.ros.offered_qos import matching_qos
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
    :param takes_latched: whether to get the last message of publishers that all keep it.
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
        takes_latched: bool = False,
    ) -> None:
        self._node = node
        self._topic = topic
        self._takes_latched = takes_latched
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

        def subscribe(*, is_reliable: bool, is_latched: bool) -> Any:
            qos = QoSProfile(history=HistoryPolicy.KEEP_LAST, depth=depth)
            if not is_reliable:
                qos.reliability = ReliabilityPolicy.BEST_EFFORT
            if is_latched:
                qos.durability = DurabilityPolicy.TRANSIENT_LOCAL
            subscription = node.create_subscription(
                message_type,
                topic,
                receive if reader is None else lambda _: None,
                qos,
                callback_group=group if reader is None else Polled(),
                event_callbacks=NO_EVENTS,
                qos_overriding_options=QoSOverridingOptions(kinds),
                raw=raw,
            )
            if reader is not None:
                reader.start(subscription)
            return subscription

        self._subscribe = subscribe
        self._subscription = subscribe(is_reliable=reliability == 'reliable', is_latched=False)

    @property
    def is_reliable(self) -> bool:
        """Return whether the subscription is reliable now."""
        return bool(self._subscription.qos_profile.reliability == ReliabilityPolicy.RELIABLE)

    @property
    def is_latched(self) -> bool:
        """Return whether the subscription gets the last message of a publisher now."""
        return bool(self._subscription.qos_profile.durability == DurabilityPolicy.TRANSIENT_LOCAL)

    @property
    def has_publisher(self) -> bool:
        """Return whether a publisher matches the subscription."""
        return bool(self._subscription.get_publisher_count())

    def are_publishers_reliable(self) -> bool | None:
        """Return whether all publishers are reliable; None if there is none."""
        offered = self._offered()
        return None if offered is None else offered.reliability == ReliabilityPolicy.RELIABLE

    def _offered(self) -> QoSProfile | None:
        # The query remaps the name.
        found = self._node.get_publishers_info_by_topic(self._topic)
        return matching_qos([each.qos_profile for each in found], 1) if found else None

    def follow_publishers(self) -> None:
        """Resubscribe to match the publishers; a switch to best effort is final."""
        if not (self._follows or self._takes_latched) or (offered := self._offered()) is None:
            return
        reliable = self.is_reliable
        if self._follows:
            reliable = offered.reliability == ReliabilityPolicy.RELIABLE
            self._follows = reliable
        latched = self._takes_latched and offered.durability == DurabilityPolicy.TRANSIENT_LOCAL
        if (reliable, latched) == (self.is_reliable, self.is_latched):
            return
        self.destroy()
        self._subscription = self._subscribe(is_reliable=reliable, is_latched=latched)
        how = 'reliably' if reliable else 'with best effort'
        self._node.get_logger().info(f'receiving {self.topic_name} {how}, to match its publishers')

    def destroy(self) -> None:
        """Unsubscribe."""
        if self._reader is not None:
            self._reader.stop()
        self._node.destroy_subscription(self._subscription)
