"""
Lets commands find the station that this user runs on this host.

A station locks a file that holds its domain and its name. The lock ends with its process.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
import fcntl
import hashlib
import os
from pathlib import Path
import time
from typing import IO

from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.processes.domains import lock_folder
from swarm_consensus.core.ros.processes.run_directory import kept
from swarm_consensus.core.settings.swarm import Swarm

# A command that looks for a station holds the lock for a moment.
_ATTEMPTS, _PAUSE_S = 10, 0.02


@value
class RunningStation:
    """A station, with the domain of its graph and the name of its key."""

    domain_id: int
    name: str


def running_station(swarm: Swarm, link_domain_id: int) -> RunningStation | None:
    """Return the station that runs for a swarm.yaml and a link, if any."""
    with _path(swarm, link_domain_id).open('a+', encoding='utf-8') as file:
        if _lock(file, fcntl.LOCK_SH):
            return None
        file.seek(0)
        domain_id, _, name = file.read().partition(' ')
    return RunningStation(int(domain_id), name) if name else None


@contextmanager
def registered(swarm: Swarm, link_domain_id: int, station: RunningStation) -> Iterator[bool]:
    """Register a station within the context; yield False if another one is registered."""
    path = _path(swarm, link_domain_id)
    with kept(path.parent), path.open('a+', encoding='utf-8') as file:
        for _ in range(_ATTEMPTS):
            if _lock(file, fcntl.LOCK_EX):
                file.truncate(0)
                file.write(f'{station.domain_id} {station.name}')
                file.flush()
                yield True
                return
            time.sleep(_PAUSE_S)
        yield False


def _lock(file: IO[str], kind: int) -> bool:
    try:
        fcntl.flock(file, kind | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def _path(swarm: Swarm, link_domain_id: int) -> Path:
    # Containers may share the directory, but each network namespace has its own loopback.
    network = 0
    with suppress(FileNotFoundError):
        network = os.stat('/proc/self/ns/net').st_ino
    identity = repr((str(swarm.file.resolve()), swarm.name, link_domain_id, network))
    return lock_folder() / f'station_{hashlib.sha256(identity.encode()).hexdigest()[:16]}'
