"""Finds values in the section `network` of swarm.yaml that work on no machine."""

from __future__ import annotations

from collections.abc import Iterator
import ipaddress
import re

from swarm_consensus.core.settings.network_parameters import NetworkSettings

_HOST = re.compile(r'\w[\w-]*(\.[\w-]+)*\.?')
_ONLY_NUMBERS = re.compile(r'[\d.]+')
# Linux allows 15 characters. A comma is legal too, but here it is always an attempt at a list.
_INTERFACE = re.compile(r'[^\s/,;*]{1,15}')


def network_mistakes(network: NetworkSettings) -> Iterator[str]:
    """Describe each invalid peer and interface. Names are not resolved: a host may be off."""
    # Only Cyclone DDS accepts a port.
    takes_port = network.middleware == 'rmw_cyclonedds_cpp' and network.link != 'zenoh'
    for peer in network.static_peers:
        host = re.sub(r':\d+$', '', peer) if takes_port else peer
        if not (is_address(peer) or is_address(host) or _is_name(host, _HOST)):
            yield (
                f'network.static_peers: "{peer}" is invalid; write a host name or an IP address, '
                'without user, port or netmask'
            )
    for key in ('interface', 'graph_interface'):
        interface = getattr(network, key)
        if interface and not (is_address(interface) or _is_name(interface, _INTERFACE)):
            yield (
                f'network.{key}: "{interface}" is invalid; write the name or the IPv4 address of '
                'one interface'
            )


def _is_name(text: str, pattern: re.Pattern[str]) -> bool:
    return bool(pattern.fullmatch(text)) and not _ONLY_NUMBERS.fullmatch(text)


def is_address(text: str) -> bool:
    """Return whether a text is an IPv4 or IPv6 address."""
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return True
