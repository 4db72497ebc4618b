"""
A subscription that waits for its publisher and adapts to its QoS.

Camera drivers may be reliable or best effort, and poses may or may not be latched. A subscription
that requests more than is offered receives nothing; one that requests less may lose large images or
earlier messages. A driver may also restart with a different QoS.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from rclpy.callback_groups import CallbackGroup
from rclpy.impl.implementation_singleton import rclpy_implementation
from rclpy.node import Node
from rclpy.qos import DurabilityPolicy, ReliabilityPolicy

from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.ros.definitions import type_name
from swarm_consensus.core.ros.offered_qos import matching_qos
from swarm_consensus.core.ros.qos import NO_EVENTS


class MatchedSubscription:
    """
    Subscribes once `look_for_publisher` finds a publisher, and again if its QoS changes.

    :param kinds: accepted message types.
    :param take: callback for the type and bytes of each message.
    :param problems: collects errors about publishers of the wrong type.
    :ivar name: resolved topic name.
    :ivar is_silent: True until the first message arrives.
    """

    def __init__(
        self,
        node: Node,
        topic: str,
        kinds: tuple[type, ...],
        take: Callable[[type, bytes], None],
        problems: Problems,
        group: CallbackGroup,
        depth: int = 1,
    ) -> None:
        self._node = node
        self._topic = topic
        self.name: str = node.resolve_topic_name(topic)
        self.is_silent = True
        self._kinds = {type_name(kind): kind for kind in kinds}
        self._callback = take
        self._problems = problems
        self._group = group
        self._depth = depth
        self._subscription: Any = None
        # Type, reliability and durability of the subscription.
        self._type_and_qos: tuple[str, ReliabilityPolicy, DurabilityPolicy] | None = None
        self.look_for_publisher()

    def look_for_publisher(self) -> None:
        """Subscribe to match the current publishers; call this periodically."""
        # The query remaps the name.
        found = self._node.get_publishers_info_by_topic(self._topic)
        fitting = [each for each in found if each.topic_type in self._kinds]
        if not fitting:
            if found:
                text = (
                    f'{self.name} is published as {found[0].topic_type}, but '
                    f'{" or ".join(self._kinds)} is needed'
                )
                self._problems.add(PerceptionError('bad_topic', text))
            return
        # If two types are published, keep the one already subscribed to.
        fitting.sort(
            key=lambda each: self._type_and_qos is None or each.topic_type != self._type_and_qos[0]
        )
        name = fitting[0].topic_type
        offered = [each.qos_profile for each in fitting if each.topic_type == name]
        qos = matching_qos(offered, self._depth)
        type_and_qos = (name, qos.reliability, qos.durability)
        if type_and_qos == self._type_and_qos:
            return
        self.destroy()
        kind = self._kinds[name]
        try:
            self._subscription = self._node.create_subscription(
                kind,
                self._topic,
                lambda data: self._on_message(kind, data),
                qos,
                callback_group=self._group,
                event_callbacks=NO_EVENTS,
                raw=True,
            )
        except rclpy_implementation.RCLError as error:
            # Fast DDS allows one type per topic, and EventsExecutor holds the old subscription
            # until its next iteration. The next poll retries.
            text = f'{self.name} cannot be subscribed to as {name} yet: {error}'
            self._problems.add(PerceptionError('bad_topic', text))
            return
        self._type_and_qos = type_and_qos

    def _on_message(self, kind: type, data: bytes) -> None:
        self.is_silent = False
        self._callback(kind, data)

    def destroy(self) -> None:
        """Unsubscribe."""
        if self._subscription is not None:
            self._node.destroy_subscription(self._subscription)
            self._subscription = None
            self._type_and_qos = None
