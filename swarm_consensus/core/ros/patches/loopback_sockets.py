"""
Binds the sockets of Cyclone DDS and Zenoh to the loopback device.

Cyclone DDS listens on all interfaces, whichever it is told to use. It could not answer another
host, but it would take that host's announcements, messages and requests. Zenoh scouts and
connects from sockets on all interfaces, and would connect to any host that answers there.
"""

from __future__ import annotations

from collections.abc import Container
from functools import cache
from typing import Any
import warnings

from swarm_consensus.core.ros.patches.catalog import LOOPBACK_SOCKETS
from swarm_consensus.core.ros.sockets.udp_sockets import bind_to_loopback, udp_sockets

# RTPS 2.5, 9.6.2.3.
_FIRST_PORT = 7400
_PORTS_PER_DOMAIN = 250


@cache
def bind_sockets_of_new_nodes() -> None:
    """Call `bind_domain` for each later node, since the first one of a domain opens them."""
    if not LOOPBACK_SOCKETS.is_enabled:
        return
    # Imported late, since the Zenoh link needs no ROS.
    from rclpy.impl.implementation_singleton import rclpy_implementation as _rclpy

    create = _rclpy.Node.__init__

    def create_and_bind(node: Any, name: str, namespace: str, context: Any, *more: Any) -> None:
        create(node, name, namespace, context, *more)
        bind_domain(context.get_domain_id())

    _rclpy.Node.__init__ = create_and_bind  # type: ignore[method-assign, assignment]


def bind_domain(domain_id: int) -> None:
    """Call `bind_ports` for the ports of a DDS domain."""
    first = _FIRST_PORT + _PORTS_PER_DOMAIN * domain_id
    bind_ports(range(first, first + _PORTS_PER_DOMAIN))


def bind_ports(ports: Container[int]) -> None:
    """Let this process receive only from loopback on these UDP ports."""
    if not LOOPBACK_SOCKETS.is_enabled:
        return
    for descriptor, port in udp_sockets():
        if port in ports and not bind_to_loopback(descriptor):
            warnings.warn(
                'other hosts can send to the UDP ports of this process: block them in the '
                'firewall, or update to Linux 5.7',
                stacklevel=1,
            )
