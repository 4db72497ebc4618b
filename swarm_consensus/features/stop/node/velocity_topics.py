"""
The velocity topics of velocity_gate, each as `Twist` or `TwistStamped`.

An input adopts the type of its publishers, and the output that of its subscribers. Fast DDS allows
one type per topic in a process, so the preferred type wins if both are in use. Publishers of the
other type need the second input.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from typing import Any

from geometry_msgs.msg import Twist, TwistStamped
from rclpy.impl.implementation_singleton import rclpy_implementation
from rclpy.node import Node, NodeNameNonExistentError
from rclpy.qos import QoSCompatibility, QoSProfile, ReliabilityPolicy, qos_check_compatible
from rclpy.qos_overriding_options import QoSOverridingOptions

_NAMES = {Twist: 'geometry_msgs/msg/Twist', TwistStamped: 'geometry_msgs/msg/TwistStamped'}
_INPUTS = ('cmd_vel_in', 'cmd_vel_in_aux')
# The nodes of a stock Nav2 that publish to the base.
_NAV2_NODES = ('collision_monitor', 'docking_server', 'following_server')


class VelocityTopics:
    """
    The subscriptions to the inputs, and the publisher of `cmd_vel`.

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
        # A query for the endpoints of a topic would remap these names a second time.
        self._in_topics: dict[str, str] = {name: node.resolve_topic_name(name) for name in _INPUTS}
        self._out_topic = node.resolve_topic_name('cmd_vel')
        # Each is None while its type is being changed.
        self._output: Any = self._advertise(preferred)
        self._inputs = {name: self._subscribe(name, preferred) for name in _INPUTS}
        self.mismatches: list[str] = []
        self.broken = ''

    def destroy(self) -> None:
        """Destroy the subscriptions and the publisher."""
        for subscription in self._inputs.values():
            self._node.destroy_subscription(subscription)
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

    def describe_bypass(self) -> str:
        """Return which other nodes publish to the base, and the fix; '' if there are none."""
        found = self._node.get_publishers_info_by_topic('cmd_vel')
        others = {_node_name(peer): peer for peer in found}
        others.pop(self._node.get_fully_qualified_name(), None)
        if not others:
            return ''
        # The reason of a hold may be truncated, so one complete fix comes first.
        first, *rest = sorted(others)
        peer = others[first]
        text = (
            f'{first} also publishes on {self._out_topic}, behind the gate: '
            f'remap it with -r {peer.node_name}:{self._out_topic}:={self._input_for(peer)}'
        )
        if peer.node_name in _NAV2_NODES:
            text += ', or start Nav2 with nav2_robot.launch.py'
        return f'{text} (also remap {", ".join(rest)})' if rest else text

    def _input_for(self, publisher: Any) -> str:
        """Return the first input, unless it is in use with another type than a publisher's."""
        first, second = _INPUTS
        used = {peer.topic_type for peer in self._node.get_publishers_info_by_topic(first)}
        return self._in_topics[first if used <= {publisher.topic_type} else second]

    def describe_side_inputs(self) -> str:
        """Return which multiplexers behind the gate have other inputs in use; '' if none has."""
        found = {
            f'{_node_name(peer)} also takes velocities from {topic}'
            for peer in self._node.get_subscriptions_info_by_topic('cmd_vel')
            for topic in self._relayed_topics(peer)
            if topic != self._out_topic and self._node.count_publishers(topic)
        }
        return '; '.join(sorted(found))

    def _relayed_topics(self, peer: Any) -> set[str]:
        """Return the velocity inputs of a node that also sends velocities, unlike a recorder."""
        node = self._node
        name = peer.node_name, peer.node_namespace
        try:
            inputs = set(_velocity_topics(node.get_subscriber_names_and_types_by_node(*name)))
            outputs = set(_velocity_topics(node.get_publisher_names_and_types_by_node(*name)))
        except (NodeNameNonExistentError, rclpy_implementation.RCLError) as error:
            # The node has just left, is not discovered yet, or is not a ROS node.
            node.get_logger().debug(f'cannot examine {_node_name(peer)}: {error}')
            return set()
        if outputs <= set(self._in_topics.values()):
            return set()
        robot = f'{node.get_namespace().rstrip("/")}/'
        if _node_name(peer).startswith(robot):
            return inputs
        # A simulator also takes the velocities of the other robots.
        return {topic for topic in inputs if topic.startswith(robot)}

    def update_message_types(self) -> None:
        """Adopt the types in the ROS graph, and update `mismatches` and `broken`."""
        ends = []
        for name in _INPUTS:
            controllers = self._node.get_publishers_info_by_topic(name)
            self._retype_input(name, self._choose_message_type(controllers, self._inputs[name]))
            ends.append((controllers, 'publishes', self._inputs[name]))
        bases = self._node.get_subscriptions_info_by_topic('cmd_vel')
        self._retype_output(
            self._preferred if self._fixed else self._choose_message_type(bases, self._output)
        )
        ends.append((bases, 'subscribes to', self._output))
        self.mismatches = []
        self.broken = ''
        for peers, verb, entity in ends:
            found = sorted(
                f'{_node_name(peer)} {verb} {entity.topic_name} {problem}'
                for peer in peers
                if entity is not None and (problem := self._describe_mismatch(peer, entity))
            )
            self.mismatches += found
            if found and len(found) == len(peers):
                self.broken = found[0]

    def _choose_message_type(self, peers: Sequence[Any], entity: Any) -> type:
        used = {peer.topic_type for peer in peers}
        current = self._preferred if entity is None else entity.msg_type
        return next((kind for kind in (self._preferred, *_NAMES) if _NAMES[kind] in used), current)

    def _retype_input(self, name: str, kind: type) -> None:
        # The executor holds a destroyed entity, and thus its type, until its next iteration. A
        # later call therefore creates the new one.
        if self._inputs[name] is None:
            with suppress(rclpy_implementation.RCLError):
                self._inputs[name] = self._subscribe(name, kind)
        elif self._inputs[name].msg_type is not kind:
            self._on_type_change(self._in_topics[name], kind)
            self._node.destroy_subscription(self._inputs[name])
            self._inputs[name] = None

    def _retype_output(self, out_kind: type) -> None:
        if self._output is None:
            with suppress(rclpy_implementation.RCLError):
                self._output = self._advertise(out_kind)
        elif self._output.msg_type is not out_kind:
            self._on_type_change(self._out_topic, out_kind)
            self._node.destroy_publisher(self._output)
            self._output = None

    def _on_type_change(self, topic: str, kind: type) -> None:
        # The base must not keep its last velocity while the chain is interrupted.
        self.send(Twist())
        self._node.get_logger().info(f'switching {topic} to {_NAMES[kind]}')

    def _describe_mismatch(self, peer: Any, entity: Any) -> str:
        if peer.topic_type != _NAMES[entity.msg_type]:
            text = f'as {peer.topic_type}, but the gate uses {_NAMES[entity.msg_type]}'
            if entity is not self._output and peer.topic_type in _NAMES.values():
                text += f': use one type on each of {" and ".join(self._in_topics.values())}'
            return text
        # An input is best effort and volatile, which matches every publisher.
        if entity is not self._output:
            return ''
        # Only the graph has the gate's own QoS with its defaults resolved, like that of the peer.
        for own in self._node.get_publishers_info_by_topic('cmd_vel'):
            if _node_name(own) == self._node.get_fully_qualified_name():
                verdict, reason = qos_check_compatible(own.qos_profile, peer.qos_profile)
                if verdict == QoSCompatibility.ERROR:
                    return f'with incompatible QoS ({reason})'
        return ''

    def _subscribe(self, name: str, kind: type) -> Any:
        qos = QoSProfile(depth=1, reliability=ReliabilityPolicy.BEST_EFFORT)
        return self._node.create_subscription(kind, name, self._receive, qos)

    def _advertise(self, kind: type) -> Any:
        qos = QoSProfile(depth=1, reliability=ReliabilityPolicy.RELIABLE)
        options = QoSOverridingOptions.with_default_policies()
        return self._node.create_publisher(kind, 'cmd_vel', qos, qos_overriding_options=options)


def twist_of(message: Twist | TwistStamped) -> Twist:
    """Return a velocity without its header."""
    return message.twist if isinstance(message, TwistStamped) else message


def _velocity_topics(topics: Sequence[tuple[str, list[str]]]) -> Iterator[str]:
    return (topic for topic, types in topics if set(types) & set(_NAMES.values()))


def _node_name(endpoint: Any) -> str:
    return f'{endpoint.node_namespace.rstrip("/")}/{endpoint.node_name}'
