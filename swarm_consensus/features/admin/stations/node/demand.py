"""
The topics and services that the other nodes on a station's graph use.

The graph is queried node by node, so the cost follows the demand and not the number of robots.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field

from rclpy.node import Node, NodeNameNonExistentError

from swarm_consensus.core.base.graph.name import CONSENSUS_NODE

MIRROR_NODE = 'station_mirror'


@dataclass
class GraphDemand:
    """
    Absolute names, by how other nodes use them.

    :param occupied: the namespaces of robots that are on the graph without this station.
    """

    subscribed: set[str] = field(default_factory=set)
    called: set[str] = field(default_factory=set)
    published: set[str] = field(default_factory=set)
    occupied: set[str] = field(default_factory=set)


def graph_demand(node: Node, mirrored: Iterable[str]) -> GraphDemand:
    """
    Query the graph.

    :param node: the station's node.
    :param mirrored: the namespaces in which this station has a mirror node.
    """
    others = Counter(node.get_node_names_and_namespaces())
    others.subtract((MIRROR_NODE, namespace) for namespace in mirrored)
    others[node.get_name(), node.get_namespace()] -= 1
    demand = GraphDemand()
    for name, namespace in +others:
        if name in (CONSENSUS_NODE, MIRROR_NODE):
            demand.occupied.add(namespace)
            continue
        try:
            for names, query in (
                (demand.subscribed, node.get_subscriber_names_and_types_by_node),
                (demand.called, node.get_client_names_and_types_by_node),
                (demand.published, node.get_publisher_names_and_types_by_node),
            ):
                names.update(each for each, _ in query(name, namespace))
        except NodeNameNonExistentError:
            continue  # the node has exited
    return demand
