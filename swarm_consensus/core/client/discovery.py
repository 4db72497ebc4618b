"""Discovery of the robots that are reachable."""

from __future__ import annotations

from collections.abc import Sequence

from rclpy.node import Node, NodeNameNonExistentError
from rclpy.utilities import get_rmw_implementation_identifier

from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.core.ros.processes import cyclone

# OMG vendor ids, with which every participant's GUID starts (RTPS 2.5, 9.3.1.5).
_VENDORS = {
    b'\x01\x0f': ('Fast DDS', 'rmw_fastrtps_cpp'),
    b'\x01\x10': ('Cyclone DDS', 'rmw_cyclonedds_cpp'),
}
SERVICE_TYPE = 'swarm_consensus/srv/Propose'
# Discovery is complete when no new robot has appeared for this long.
SETTLED_S = 1.0


def discovered_namespaces(node: Node) -> list[str]:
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


def loopback_hint() -> str:
    """Return the setting that this process may lack to find the robots of its machine, or ''."""
    if get_rmw_implementation_identifier() != cyclone.RMW or cyclone.may_use_loopback():
        return ''
    return (
        'with Cyclone DDS, a robot or station whose graph is on loopback (as with `link: private`) '
        f'is found only after {cyclone.export(cyclone.loopback())}'
    )


def vendor_mismatch(node: Node, topic: str) -> str:
    """
    Describe a DDS vendor mismatch and its fix; return '' if none is detected.

    Topics work between Fast DDS and Cyclone DDS. Services do not, because each identifies the
    sender of a request differently.

    :param topic: a topic that the robot publishes.
    """
    ours = get_rmw_implementation_identifier()
    if ours not in {middleware for _, middleware in _VENDORS.values()}:
        return ''
    found = {
        _VENDORS.get(bytes(info.endpoint_gid[:2]))
        for info in node.get_publishers_info_by_topic(topic)
    }
    if len(found) != 1:
        return ''
    (theirs,) = found
    if theirs is None or theirs[1] == ours:
        return ''
    return (
        f'it uses {theirs[0]}, which is discovered here but does not accept requests from {ours}: '
        f'set RMW_IMPLEMENTATION={theirs[1]}'
    )


def not_found_error(node: Node, namespaces: Sequence[str]) -> RobotNotFoundError:
    """Explain why no robot answers in these namespaces."""
    discovered = discovered_namespaces(node)
    others = (
        f'there are: {", ".join(discovered)}' if discovered else 'no other robot was found either'
    )
    if hint := loopback_hint():
        others += f'; {hint}'
    return RobotNotFoundError(
        f'no consensus_node answers in {", ".join(namespaces)} on ROS_DOMAIN_ID '
        f'{node.context.get_domain_id()}; {others}'
    )
