"""Discovery of the robots that are reachable."""

from __future__ import annotations

import time

import rclpy
from rclpy.context import Context
from rclpy.node import Node, NodeNameNonExistentError

from swarm_consensus.core.ros.participant import destroy_last_node

SERVICE_TYPE = 'swarm_consensus/srv/Propose'
# Discovery is complete when no new robot has appeared for this long.
SETTLED_S = 1.0


def robots_there(node: Node) -> list[str]:
    """Return the namespaces in which a consensus_node offers its services, sorted."""
    found = set()
    for name, namespace in node.get_node_names_and_namespaces():
        try:
            services = node.get_service_names_and_types_by_node(name, namespace)
        except NodeNameNonExistentError:
            continue  # the node has exited
        found |= {
            service.rpartition('/')[0] or '/'
            for service, types in services
            if SERVICE_TYPE in types
        }
    return sorted(found)


def find_robots(timeout_s: float) -> list[str]:
    """
    Return the namespaces of all robots in the domain, once discovery has settled.

    :param timeout_s: time to wait if no robot is found, s.
    """
    context = Context()
    rclpy.init(context=context)
    node = rclpy.create_node('swarm_finder', context=context, start_parameter_services=False)
    try:
        found: list[str] = []
        settled_at = time.monotonic() + timeout_s
        while time.monotonic() < settled_at:
            there = robots_there(node)
            if there != found:
                found, settled_at = there, time.monotonic() + SETTLED_S
            time.sleep(0.05)
        return found
    finally:
        destroy_last_node(node)
        context.try_shutdown()
