"""
The addresses at which a command finds the robots of its host before it has loaded ROS.

Each is a name in the abstract namespace of Linux that holds the robot's ROS domain and namespace,
and disappears with its process. It must not lead to a robot that ROS would not reach. So both sides
use it only with the middleware settings under which all processes of a host and a domain discover
each other.
"""

from __future__ import annotations

import os
from pathlib import Path
import re

from swarm_consensus.core.ros.processes.middleware import FASTDDS_PROFILES, OWN_PROFILE, ROS_DEFAULT

_SOCKET_LIST = Path('/proc/net/unix')
# A line of that list ends with the address: the kind, the domain, a random part and the namespace.
_LISTED_ADDRESS = re.compile(r' @(swarm_consensus/(\w+)/(\d+)/[0-9a-f]{8}(/[\w/]*))$', re.MULTILINE)

# The values of each variable, in lower case, that keep the processes of a host together.
_PLAIN_VALUES = {
    'RMW_IMPLEMENTATION': ('', ROS_DEFAULT),
    'ROS_AUTOMATIC_DISCOVERY_RANGE': ('', 'localhost', 'subnet', 'system_default'),
    'ROS_SECURITY_ENABLE': ('', 'false'),
    'ROS_DISCOVERY_SERVER': ('',),
    'ROS2_EASY_MODE': ('',),
    'FASTDDS_ENVIRONMENT_FILE': ('',),
    'FASTDDS_BUILTIN_TRANSPORTS': ('', 'default', 'udpv4'),
}


def has_plain_discovery() -> bool:
    """Return whether this process is known to discover all others of its host and domain."""
    if any(os.environ.get(name, '').lower() not in plain for name, plain in _PLAIN_VALUES.items()):
        return False
    # A user's profile may separate processes, for example by their ports.
    profiles = [Path(path) for name in FASTDDS_PROFILES if (path := os.environ.get(name))]
    try:
        profiles += Path().glob('DEFAULT_FAST*_PROFILES.xml')
        return all(OWN_PROFILE in profile.read_bytes() for profile in profiles)
    except OSError:
        return False


def new_address(kind: str, domain_id: int, namespace: str) -> str:
    """Return an unused address for a robot's socket of some kind."""
    return f'swarm_consensus/{kind}/{domain_id}/{os.urandom(4).hex()}{namespace}'


def find_addresses(kind: str, domain_id: int | None = None) -> list[tuple[str, str]]:
    """
    Return the address and the namespace of each robot on this host that has such a socket.

    :param domain_id: None is the domain of the environment.
    """
    if not has_plain_discovery() or not os.access(_SOCKET_LIST, os.R_OK):
        return []
    # Compared as text, since ROS reads `010` as 8.
    wanted = (os.environ.get('ROS_DOMAIN_ID') or '0') if domain_id is None else str(domain_id)
    listed = _LISTED_ADDRESS.findall(_SOCKET_LIST.read_text(encoding='ascii', errors='replace'))
    # The connections of a listening socket are listed with its address too.
    found = {(address, name) for address, *key, name in listed if key == [kind, wanted]}
    return sorted(found)
