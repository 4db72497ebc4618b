"""
Refusals of topics. A topic has no response that could carry one, so a station publishes them.

The message is a `DiagnosticStatus` with the name of each refused topic and the reason. It is
repeated for as long as the topic is refused and has a subscriber.
"""

from __future__ import annotations

from collections.abc import Callable

from diagnostic_msgs.msg import DiagnosticStatus
from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node
from rclpy.subscription import Subscription

from swarm_consensus.core.loop.values.client_errors import TopicRefusedError
from swarm_consensus.core.ros.qos import NO_EVENTS, reliable_qos

REFUSALS_TOPIC = '/swarm/refused_topics'


class TopicRefusals:
    """
    Tells subscribers that their topic is refused.

    :param group: callback group in which they are told.
    """

    def __init__(self, node: Node, group: CallbackGroup) -> None:
        self._node = node
        self._group = group
        self._subscription: Subscription | None = None
        self._watchers: dict[object, tuple[str, Callable[[Exception], object]]] = {}

    def watch(self, topic: str, refused: Callable[[Exception], object]) -> Callable[[], object]:
        """
        Call `refused` once with a `TopicRefusedError` if a topic is refused.

        :param topic: its absolute name.
        :returns: a function that ends the watch.
        """
        if self._subscription is None:
            self._subscription = self._node.create_subscription(
                DiagnosticStatus,
                REFUSALS_TOPIC,
                self._on_refusals,
                reliable_qos(10),
                callback_group=self._group,
                event_callbacks=NO_EVENTS,
            )
        key = object()
        self._watchers[key] = topic, refused
        return lambda: self._watchers.pop(key, None)

    def _on_refusals(self, message: DiagnosticStatus) -> None:
        reasons = {each.key: each.value for each in message.values}
        for key, (topic, refused) in tuple(self._watchers.items()):
            if topic in reasons and self._watchers.pop(key, None) is not None:
                refused(TopicRefusedError(f'{topic} is refused: {reasons[topic]}'))

    def close(self) -> None:
        """Destroy the subscription."""
        if self._subscription is not None:
            self._node.destroy_subscription(self._subscription)
            self._subscription = None
