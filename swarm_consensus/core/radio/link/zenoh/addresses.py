"""The ports, groups and routers of the Zenoh link; this module does not import Zenoh."""

from __future__ import annotations

import re

from swarm_consensus.core.settings.network_parameters import NetworkSettings

TLS_PROTOCOLS = ('tls', 'quic')
# UDP ports of link domain 0. Those of all domains are below the ports of DDS.
SCOUTING_PORT = 6800
LISTENING_PORT = 7100
# Loopback has its own group: a socket also receives what others have joined on other interfaces.
SUBNET_GROUP = '224.0.0.224'
LOOPBACK_GROUP = '239.255.74.46'
ROUTER_PORT = 7447

_ROUTER = re.compile(r'(?:(\w+)/)?([\w.-]+|\[[\da-fA-F:.]+\])(?::(\d{1,5}))?([?#].*)?')


def router_endpoints(network: NetworkSettings) -> list[str]:
    """
    Return the endpoints of `routers`, whose protocol and port are optional.

    :raises ValueError: a router is invalid, or its protocol contradicts `certificates`.
    """
    endpoints = []
    for router in network.routers:
        found = _ROUTER.fullmatch(router)
        protocol, host, port, rest = found.groups('') if found else ('',) * 4
        if not host or protocol not in ('', 'tcp', 'udp', *TLS_PROTOCOLS) or int(port or 0) >> 16:
            raise ValueError(
                f'network.routers: "{router}" is invalid; write `host`, `host:port`, or an '
                'endpoint of Zenoh such as `quic/host:7447?mixed_rel=1`'
            )
        protocol = protocol or ('tls' if network.certificates else 'tcp')
        if protocol in TLS_PROTOCOLS and not network.certificates:
            raise ValueError(f'network.routers: "{router}" uses TLS; set network.certificates')
        if protocol not in TLS_PROTOCOLS and network.certificates:
            raise ValueError(
                f'network.routers: "{router}" is not encrypted, but network.certificates is set; '
                'use `tls/` or `quic/`'
            )
        endpoints.append(f'{protocol}/{host}:{port or ROUTER_PORT}{rest}')
    return endpoints
