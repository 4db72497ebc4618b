"""The velocity topic of a simulated base, which accepts `Twist` and `TwistStamped`."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any

from geometry_msgs.msg import Twist, TwistStamped
from rclpy.impl.implementation_singleton import rclpy_implementation
from rclpy.node import Node
from rclpy.qos import QoSProfile

VELOCITY_TYPES = {'geometry_msgs/msg/Twist': Twist, 'geometry_msgs/msg/TwistStamped': TwistStamped}
FOLLOW_S = 0.25


class VelocityInput:
    """A subscription that adopts its publishers' type: Fast DDS allows only one in a process."""

    def __init__(
        self,
        node: Node,
        kind: type,
        topic: str,
        receive: Callable[[Any], None],
        qos: QoSProfile | int,
    ) -> None:
        self._node = node
        self._kind = kind
        self._topic = topic
        self._receive = receive
        self._qos = qos
        # None between a change of the type and the next successful `follow`.
        self._subscription: Any = self._subscribe()

    def _subscribe(self) -> Any:
        return self._node.create_subscription(self._kind, self._topic, self._receive, self._qos)

    def destroy(self) -> None:
        """Destroy the subscription."""
        if self._subscription is not None:
            self._node.destroy_subscription(self._subscription)
            self._subscription = None

    def follow(self) -> None:
        """Change the type if only the other one is published; call this every FOLLOW_S."""
        if self._subscription is None:
            # This fails until the executor has released the subscription of the old type.
            with suppress(rclpy_implementation.RCLError):
                self._subscription = self._subscribe()
        else:
            found = self._node.get_publishers_info_by_topic(self._topic)
            kinds = [VELOCITY_TYPES[p.topic_type] for p in found if p.topic_type in VELOCITY_TYPES]
            if kinds and self._kind not in kinds:
                self._kind = kinds[0]
                self.destroy()
