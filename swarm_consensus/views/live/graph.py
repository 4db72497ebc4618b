"""Discovery of robots in the ROS graph by the types that their consensus_nodes publish."""

from __future__ import annotations

from rclpy.node import Node, NodeNameNonExistentError

from swarm_consensus.views.manifest import VIEW_NODE
from swarm_consensus.views.settings import MARKERS_TOPIC

MESSAGES = 'swarm_consensus/msg/'
MARKERS = 'visualization_msgs/msg/MarkerArray'
STATUS = MESSAGES + 'SwarmStatus'
BELIEF = MESSAGES + 'Belief'
WORKER = MESSAGES + 'WorkerState'
INPUTS = {BELIEF, WORKER, *(MESSAGES + x for x in ('Measurement', 'ZoneView', 'WorkerCondition'))}


def topics_of(node: Node, name: str, namespace: str) -> dict[str, str]:
    """
    Return the type of each consensus_node topic that uses this package's messages.

    :param node: any node, used only to query the graph.
    :param name: name of the node to inspect.
    :returns: its published topics and its belief and worker inputs; {} if it is not a
        consensus_node or no longer exists.
    """
    try:
        published = node.get_publisher_names_and_types_by_node(name, namespace)
        if not any(STATUS in types for _, types in published):
            return {}
        taken = node.get_subscriber_names_and_types_by_node(name, namespace)
    except NodeNameNonExistentError:
        return {}
    # Beliefs and worker state come from the robot's other nodes, so they are subscriptions.
    found = published + [(topic, types) for topic, types in taken if INPUTS.intersection(types)]
    return {topic: kind for topic, types in found for kind in types if kind.startswith(MESSAGES)}


def pictures(node: Node) -> list[str]:
    """Return the marker topics of the view_nodes."""
    return [
        topic
        for topic, types in node.get_topic_names_and_types()
        if MARKERS in types
        and (
            topic.rpartition('/')[2] == MARKERS_TOPIC
            # swarm.yaml may have renamed the topic.
            or any(at.node_name == VIEW_NODE for at in node.get_publishers_info_by_topic(topic))
        )
    ]
