"""
Reserves a private ROS domain id on this machine for the demo, benchmarks and tests.

Ids are reserved with file locks, so concurrent runs (two terminals, two worktrees, parallel tests)
stay isolated. A lock is released when its process exits, even after a crash.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
import fcntl
import os
from pathlib import Path
import random
import tempfile
import zlib

from swarm_consensus.core.settings.network_parameters import NetworkSettings

# 0 is the default ROS domain. Above 101, the DDS ports overlap Linux's ephemeral ports (32768 and
# up).
DOMAIN_IDS = range(1, 102)
# Distance between the domains of a graph and its link; both stay below 102 if the first does.
_LINK_OFFSET = 50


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


def _lock_folder() -> Path:
    folder = Path(tempfile.gettempdir()) / f'swarm_consensus_domains_{os.getuid()}'
    folder.mkdir(mode=0o700, exist_ok=True)
    return folder


@contextmanager
def reserve_domain_id() -> Iterator[int]:
    """
    Reserve a domain id for the duration of the context.

    :raises RuntimeError: when all ids are in use.
    """
    folder = _lock_folder()
    # Try ids in random order, since a just-released domain may still have exiting processes. No
    # result depends on the id, so no seed is needed.
    for domain_id in random.SystemRandom().sample(DOMAIN_IDS, len(DOMAIN_IDS)):
        # The lock also covers the domain of the link.
        with open(folder / str(domain_id % _LINK_OFFSET), 'w') as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                continue
            yield domain_id
            return
    raise RuntimeError(f'all domain ids are reserved, see the locks in {folder}')
