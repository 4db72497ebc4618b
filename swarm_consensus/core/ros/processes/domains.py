"""
Reserves a private ROS domain id on this machine for the demo, benchmarks and tests.

Ids are reserved with file locks, so concurrent runs (two terminals, two worktrees, parallel tests)
stay isolated. A lock is released when its process exits, even after a crash.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import contextmanager
import fcntl
import os
from pathlib import Path
import random
import socket
import zlib

from swarm_consensus.core.ros.processes.run_directory import kept
from swarm_consensus.core.settings.network_parameters import NetworkSettings

# 0 is the default ROS domain. Above 101, the DDS ports overlap Linux's ephemeral ports (32768 and
# up).
DOMAIN_IDS = range(1, 102)
DOMAIN_ID_MAX = 232
# Distance between the domains of a graph and its link; both stay below 102 if the first does.
_LINK_OFFSET = 50
# The first UDP port of domain 0, and the number of ports of each domain (RTPS 2.5, 9.6.2.3).
_PORT_BASE = 7400
_PORTS_PER_DOMAIN = 250


def dds_ports(domain_id: int) -> range:
    """Return the UDP ports on which DDS receives in a domain; the first is that of multicast."""
    first = _PORT_BASE + _PORTS_PER_DOMAIN * domain_id
    return range(first, first + _PORTS_PER_DOMAIN)


def graph_domain(network: NetworkSettings) -> int:
    """Return the domain of the robots' ROS graph."""
    if network.domain_id >= 0:
        return network.domain_id
    given = os.environ.get('ROS_DOMAIN_ID', '')
    # ROS reports an invalid value.
    return int(given) if given.isdecimal() else 0


def link_domain(network: NetworkSettings) -> int:
    """Return the domain in which the frames travel."""
    graph = graph_domain(network)
    if network.link == 'shared':
        return graph
    if network.link_domain_id >= 0:
        return network.link_domain_id
    return graph + _LINK_OFFSET if graph <= _LINK_OFFSET else graph - _LINK_OFFSET


def domain_for(swarm: str) -> int:
    """Return a suggested domain id for a swarm name; collisions are rare."""
    return DOMAIN_IDS[zlib.crc32(swarm.encode()) % len(DOMAIN_IDS)]


def lock_folder() -> Path:
    """Return the directory in which the processes of this user coordinate."""
    # Nodes import this module too, and `tempfile` would load the compression libraries.
    import tempfile

    folder = Path(tempfile.gettempdir()) / f'swarm_consensus_domains_{os.getuid()}'
    folder.mkdir(mode=0o700, exist_ok=True)
    return folder


def _has_participant(domain_id: int) -> bool:
    """Return whether a discovery port of a domain's first participants is bound (RTPS 9.6.2.3)."""
    for offset in (0, *range(10, 26, 2)):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
            try:
                # `swarm doctor` binds the first port of all domains, to the multicast group only.
                probe.bind(('' if offset else '127.0.0.1', dds_ports(domain_id)[offset]))
            except OSError:
                return True
    return False


@contextmanager
def reserve_domain_id(avoid: Collection[int] = ()) -> Iterator[int]:
    """
    Reserve a domain id for the duration of the context.

    :param avoid: ids not to reserve, besides those that other programs use now.
    :raises RuntimeError: when all ids are in use.
    """
    folder = lock_folder()
    # Try ids in random order, since a just-released domain may still have exiting processes. No
    # result depends on the id, so no seed is needed.
    for domain_id in random.SystemRandom().sample(DOMAIN_IDS, len(DOMAIN_IDS)):
        if domain_id in avoid or _has_participant(domain_id):
            continue
        # The lock also covers the domain of the link.
        with kept(folder), open(folder / str(domain_id % _LINK_OFFSET), 'w') as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                continue
            yield domain_id
            return
    raise RuntimeError(f'all domain ids are reserved, see the locks in {folder}')
