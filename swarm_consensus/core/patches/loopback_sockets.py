"""
Binds the receiving sockets of Cyclone DDS to the loopback device.

Cyclone DDS listens on all interfaces, whichever it is told to use. It could not answer another
host, but it would take that host's announcements, messages and requests.
"""

from __future__ import annotations

from functools import cache
from typing import Any
import warnings

from rclpy.impl.implementation_singleton import rclpy_implementation as _rclpy

from swarm_consensus.core.base.udp_sockets import bind_to_loopback, udp_sockets
from swarm_consensus.core.patches.catalog import LOOPBACK_SOCKETS

# RTPS 2.5, 9.6.2.3.
_FIRST_PORT = 7400
_PORTS_PER_DOMAIN = 250


@cache
def bind_sockets_of_new_nodes() -> None:
    """Call `bind_sockets` for each later node, since the first one of a domain opens them."""
    if not LOOPBACK_SOCKETS.is_enabled:
        return
    create = _rclpy.Node.__init__

    def create_and_bind(node: Any, name: str, namespace: str, context: Any, *more: Any) -> None:
        create(node, name, namespace, context, *more)
        bind_sockets(context.get_domain_id())

    _rclpy.Node.__init__ = create_and_bind


def bind_sockets(domain_id: int) -> None:
    """Let this process receive only from loopback on the ports of a domain."""
    first = _FIRST_PORT + _PORTS_PER_DOMAIN * domain_id
    for descriptor, port in udp_sockets():
        if first <= port < first + _PORTS_PER_DOMAIN and not bind_to_loopback(descriptor):
            warnings.warn(
                f'other hosts can send to UDP port {port} of Cyclone DDS: block it in the '
                'firewall, or update to Linux 5.7',
                stacklevel=1,
            )
