"""
The two velocity topics of velocity_gate, each as `Twist` or `TwistStamped`.

The input adopts the type of its publishers, and the output that of its subscribers. Fast DDS allows
one type per topic in a process, so the preferred type wins if both are in use.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any

from geometry_msgs.msg import Twist, TwistStamped
from rclpy.impl.implementation_singleton import rclpy_implementation
from rclpy.node import Node
from rclpy.qos import QoSCompatibility, QoSProfile, ReliabilityPolicy, qos_check_compatible
from rclpy.qos_overriding_options import QoSOverridingOptions

_NAMES = {Twist: 'geometry_msgs/msg/Twist', TwistStamped: 'geometry_msgs/msg/TwistStamped'}


class VelocityTopics:
    """
    The subscription to `cmd_vel_in` and the publisher of `cmd_vel`.

    :param preferred: type to use initially, and if both types are in use.
    :param fixed: the output always has the preferred type.
    :ivar mismatches: one description per node that cannot exchange velocities with the gate.
    :ivar broken: mismatch on a topic where no peer matches; '' if there is none.
    """

    def __init__(
        self, node: Node, preferred: type, fixed: bool, receive: Callable[[Any], None]
    ) -> None:
        self._node = node
        self._preferred = preferred
        self._fixed = fixed
        self._receive = receive
        # For log messages only: a graph query would remap these names a second time.
        self._in_topic = node.resolve_topic_name('cmd_vel_in')
        self._out_topic = node.resolve_topic_name('cmd_vel')
        # Each is None while its type is being changed.
        self._output: Any = self._advertise(preferred)
        self._input: Any = self._subscribe(preferred)
        self.mismatches: list[str] = []
        self.broken = ''

    def destroy(self) -> None:
        """Destroy the subscription and the publisher."""
        self._node.destroy_subscription(self._input)
        self._node.destroy_publisher(self._output)

    def send(self, message: Twist | TwistStamped) -> None:
        """Publish a velocity in the message type that the base expects."""
        if self._output is None:
            return
        if self._output.msg_type is Twist:
            message = twist_of(message)
        elif isinstance(message, Twist):
            message = TwistStamped(twist=message)
            message.header.stamp = self._node.get_clock().now().to_msg()
        self._output.publish(message)

    def bypass(self) -> str:
        """Return a message naming other publishers to the base, or '' if there are none."""
        found = self._node.get_publishers_info_by_topic('cmd_vel')
        others = sorted({*map(_node_name, found)} - {self._node.get_fully_qualified_name()})
        if not others:
            return ''
        return (
            f'{", ".join(others)} also publishes on {self._out_topic}, behind the gate: '
            f'have it publish on {self._in_topic}'
        )

    def follow(self) -> None:
        """Adopt the types in the ROS graph, and update `mismatches` and `broken`."""
        controllers = self._node.get_publishers_info_by_topic('cmd_vel_in')
        bases = self._node.get_subscriptions_info_by_topic('cmd_vel')
        in_kind = self._choose(controllers, self._input)
        out_kind = self._preferred if self._fixed else self._choose(bases, self._output)
        self._retype(in_kind, out_kind)
        self.mismatches = []
        self.broken = ''
        for peers, verb, entity in (
            (controllers, 'publishes', self._input),
            (bases, 'subscribes to', self._output),
        ):
            found = sorted(
                f'{_node_name(peer)} {verb} {entity.topic_name} {problem}'
                for peer in peers
                if entity is not None and (problem := self._mismatch(peer, entity))
            )
            self.mismatches += found
            if found and len(found) == len(peers):
                self.broken = found[0]

    def _choose(self, peers: Sequence[Any], entity: Any) -> type:
        used = {peer.topic_type for peer in peers}
        current = self._preferred if entity is None else entity.msg_type
        return next((kind for kind in (self._preferred, *_NAMES) if _NAMES[kind] in used), current)

    def _retype(self, in_kind: type, out_kind: type) -> None:
        # The executor holds a destroyed entity, and thus its type, until its next iteration. A
        # later call therefore creates the new one.
        if self._input is None:
            with suppress(rclpy_implementation.RCLError):
                self._input = self._subscribe(in_kind)
        elif self._input.msg_type is not in_kind:
            self._announce(self._in_topic, in_kind)
            self._node.destroy_subscription(self._input)
            self._input = None
        if self._output is None:
            with suppress(rclpy_implementation.RCLError):
                self._output = self._advertise(out_kind)
        elif self._output.msg_type is not out_kind:
            self._announce(self._out_topic, out_kind)
            self._node.destroy_publisher(self._output)
            self._output = None

    def _announce(self, topic: str, kind: type) -> None:
        # The base must not keep its last velocity while the chain is interrupted.
        self.send(Twist())
        self._node.get_logger().info(f'switching {topic} to {_NAMES[kind]}')

    def _mismatch(self, peer: Any, entity: Any) -> str:
        if peer.topic_type != _NAMES[entity.msg_type]:
            return f'as {peer.topic_type}, but the gate uses {_NAMES[entity.msg_type]}'
        # The input is best effort and volatile, which matches every publisher.
        if entity is self._input:
            return ''
        # Only the graph has the gate's own QoS with its defaults resolved, like that of the peer.
        for own in self._node.get_publishers_info_by_topic('cmd_vel'):
            if _node_name(own) == self._node.get_fully_qualified_name():
                verdict, reason = qos_check_compatible(own.qos_profile, peer.qos_profile)
                if verdict == QoSCompatibility.ERROR:
                    return f'with incompatible QoS ({reason})'
        return ''

    def _subscribe(self, kind: type) -> Any:
        qos = QoSProfile(depth=1, reliability=ReliabilityPolicy.BEST_EFFORT)
        return self._node.create_subscription(kind, 'cmd_vel_in', self._receive, qos)

    def _advertise(self, kind: type) -> Any:
        qos = QoSProfile(depth=1, reliability=ReliabilityPolicy.RELIABLE)
        options = QoSOverridingOptions.with_default_policies()
        return self._node.create_publisher(kind, 'cmd_vel', qos, qos_overriding_options=options)


def twist_of(message: Twist | TwistStamped) -> Twist:
    """Return a velocity without its header."""
    return message.twist if isinstance(message, TwistStamped) else message


def _node_name(endpoint: Any) -> str:
    return f'{endpoint.node_namespace.rstrip("/")}/{endpoint.node_name}'
