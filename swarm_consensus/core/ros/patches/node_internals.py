"""Changes to the subscriptions, parameters and publishers that an rclpy node manages itself."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

from rclpy.node import Node
from rclpy.parameter import Parameter
from rclpy.qos import QoSProfile
from rosgraph_msgs.msg import Clock

from swarm_consensus.core.ros.patches.catalog import (
    CLOCK_RANGE,
    EMPTY_LISTS,
    HIDDEN_SUBSCRIPTION,
    NO_PARAMETER_EVENTS,
)

# Stamp seconds have 32 bits. One day is reserved for stamps in the future.
CLOCK_S_MAX = 2**31 - 86_400


def filter_clock(node: Node, topic: str, callback: Callable[[Clock], object], time: Clock) -> None:
    """Pass a time to a callback, unless rclpy cannot represent it."""
    seconds = time.clock.sec
    if 0 <= seconds <= CLOCK_S_MAX or not CLOCK_RANGE.is_enabled:
        callback(time)
    else:
        node.get_logger().warning(
            f'ignoring the invalid time {seconds} s on {topic}', throttle_duration_sec=10.0
        )


def set_empty_list(node: Node, name: str, kind: Parameter.Type) -> None:
    """Set a declared parameter to an empty list, even if it is read-only."""
    if EMPTY_LISTS.is_enabled:
        node._parameters[name] = Parameter(name, kind, [])


class HiddenSubscription:
    """A subscription that its owner polls, and for which the executor does not wake."""

    def __init__(self, node: Node, kind: Any, topic: str, qos: QoSProfile) -> None:
        self._node = node
        # The executor fills this if the patch is off.
        self._received: deque[Any] = deque(maxlen=qos.depth)
        self._subscription = node.create_subscription(kind, topic, self._on_message, qos)
        self._is_hidden = HIDDEN_SUBSCRIPTION.is_enabled
        if self._is_hidden:
            node._subscriptions.remove(self._subscription)

    def take_message(self) -> Any:
        """Return the next message, or None."""
        if not self._is_hidden:
            return self._received.popleft() if self._received else None
        with self._subscription.handle:
            taken = self._subscription.handle.take_message(self._subscription.msg_type, False)
        return None if taken is None else taken[0]

    def destroy(self) -> None:
        """Unsubscribe."""
        if self._is_hidden:
            self._node._subscriptions.append(self._subscription)
        self._node.destroy_subscription(self._subscription)

    def _on_message(self, message: Any) -> None:
        self._received.append(message)


class NodeWithoutParameterEvents(Node):
    """A node that has no publisher for /parameter_events."""

    def create_publisher(self, kind: Any, topic: str, *arguments: Any, **options: Any) -> Any:
        """Create a publisher. The constructor of rclpy also calls this."""
        if topic.endswith('parameter_events') and NO_PARAMETER_EVENTS.is_enabled:
            return SimpleNamespace(publish=lambda _event: None)
        return super().create_publisher(kind, topic, *arguments, **options)
