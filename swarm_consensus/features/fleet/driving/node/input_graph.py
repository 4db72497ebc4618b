"""Reads from the ROS graph what Nav2's nodes subscribe to, and who publishes there."""

from __future__ import annotations

from dataclasses import replace

from rclpy.node import Node, NodeNameNonExistentError
from rclpy.qos import QoSCompatibility, qos_check_compatible

from swarm_consensus.core.ros.silent_topics import nearest_topics
from swarm_consensus.features.fleet.driving.inputs import topics
from swarm_consensus.features.fleet.driving.inputs.topics import (
    InputMatch,
    NavigatorKind,
    NodeInput,
)

# An endpoint is discovered before its node. Until then, rmw names the node _NODE_NAME_UNKNOWN_.
_NAV2_SERVERS = {'controller_server', 'bt_navigator', '_NODE_NAME_UNKNOWN_'}


class InputGraph:
    """
    The graph as one node of the robot sees it.

    :param action: the action of Nav2 that the node calls. Nav2's nodes are in its namespace.
    """

    def __init__(self, node: Node, action: str) -> None:
        self._node = node
        self._prefix: str = node.get_namespace().rstrip('/') + '/'
        # A remapping applies either to the action, or to each of its topics and services.
        self._status_topic = f'{node.resolve_topic_name(action)}/_action/status'
        status = node.resolve_topic_name(self._status_topic)
        self._nav2_prefix: str = status.partition('/_action/')[0].rpartition('/')[0] + '/'

    def full_name(self, name: str) -> str:
        """Return the full name of a checked node."""
        return (self._prefix if name == topics.GATE else self._nav2_prefix) + name

    def navigator(self) -> NavigatorKind:
        """Return the kind of the action's server, which must be available."""
        servers = self._node.get_publishers_info_by_topic(self._status_topic)
        is_other = bool(servers) and _NAV2_SERVERS.isdisjoint(each.node_name for each in servers)
        return NavigatorKind.OTHER if is_other else NavigatorKind.NAV2

    def read(self) -> dict[str, list[NodeInput]]:
        """Return the inputs of each checked node that runs."""
        inputs = {}
        for name, types in topics.INPUT_TYPES.items():
            try:
                subscribed = self._node.get_subscriber_names_and_types_by_node(*self._address(name))
            except NodeNameNonExistentError:
                # The check reports the nodes that are missing.
                continue
            inputs[name] = [
                self._examine(NodeInput(name, topic, kind))
                for topic, kinds in sorted(subscribed)
                for kind in kinds
                if kind in types
            ]
        return inputs

    def _address(self, name: str) -> tuple[str, str]:
        """Return the name and the namespace of a checked node."""
        namespace, _, short = self.full_name(name).rpartition('/')
        return short, namespace or '/'

    def _examine(self, subscription: NodeInput) -> NodeInput:
        match, detail = self._match(subscription)
        is_misnamed = match in (InputMatch.NO_PUBLISHER, InputMatch.OTHER_TYPE)
        candidate = self._candidate(subscription) if is_misnamed else ''
        return replace(subscription, match=match, detail=detail, candidate=candidate)

    def _match(self, subscription: NodeInput) -> tuple[InputMatch, str]:
        node = self._node
        topic = subscription.topic
        # rclpy applies this node's remappings in every other call, even to a full name.
        if not node.count_publishers(topic):
            return InputMatch.NO_PUBLISHER, ''
        if node.resolve_topic_name(topic) != topic:
            return InputMatch.UNKNOWN, f'{node.get_name()} remaps that name'
        publishers = node.get_publishers_info_by_topic(topic)
        offers = [each.qos_profile for each in publishers if each.topic_type == subscription.type]
        if not offers:
            types = sorted({publisher.topic_type for publisher in publishers})
            return InputMatch.OTHER_TYPE, ', '.join(types)
        for reader in node.get_subscriptions_info_by_topic(topic):
            address = reader.node_name, reader.node_namespace
            if address == self._address(subscription.node):
                results = [qos_check_compatible(offer, reader.qos_profile) for offer in offers]
                if all(verdict == QoSCompatibility.ERROR for verdict, _ in results):
                    _, reason = results[0]
                    return InputMatch.OTHER_QOS, reason.replace('ERROR: ', '').strip('; ')
            elif address == (node.get_name(), node.get_namespace()):
                # Fast DDS allows one type for a topic in a process.
                if reader.topic_type != subscription.type:
                    return InputMatch.UNKNOWN, f'{node.get_name()} reads it as another type'
        return InputMatch.MATCHED, ''

    def _candidate(self, subscription: NodeInput) -> str:
        """Return the most similar topic of this robot that has the type and a publisher, or ''."""
        if subscription.type in topics.VELOCITIES:
            # A guess could close a loop, or bypass a node.
            return ''
        node = self._node
        fitting = [
            (name, [subscription.type])
            for name, kinds in node.get_topic_names_and_types()
            if subscription.type in kinds
        ]
        for name, _ in nearest_topics(subscription.topic, fitting, self._prefix):
            # Another robot's sensor would pass the check, and show the wrong obstacles.
            if name.startswith((self._prefix, self._nav2_prefix)) and node.count_publishers(name):
                # swarm.yaml, which sets the gate's topics, serves all robots.
                return name.removeprefix(self._prefix) if subscription.node == topics.GATE else name
        return ''
