"""Backups of swarms on virtual time, and new virtual swarms that start from a restore."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
import itertools
from pathlib import Path
from typing import IO, Any

import msgspec

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.storage.sqlite import SqliteStorage
from swarm_consensus.features.admin.backup.capture import PartCapture
from swarm_consensus.features.admin.backup.messages import BackupRequest, BackupResponse
from swarm_consensus.features.admin.backup.part import PartSummary
from swarm_consensus.operations.backup.archive import ArchiveIndex, finish_archive, new_archive
from swarm_testing.virtual_swarm import VirtualSwarm

_KEYS = itertools.count(1 << 40)


def asked(swarm: VirtualSwarm, robot: str, request: Callable[[int], Any]) -> Any:
    """Send a request to a robot, and advance time until it responds."""
    key, start = next(_KEYS), len(swarm.told)
    swarm.world.put(robot, request(key))
    for _ in range(1000):
        swarm.run(0.01)
        for _, _, output in swarm.told[start:]:
            if getattr(output, 'key', None) == key:
                return output
    raise AssertionError(f'{robot} did not respond')


def backup_response(swarm: VirtualSwarm, robot: str, *, with_state: bool) -> BackupResponse:
    """Return a robot's response to a `BackupRequest`."""
    return asked(swarm, robot, lambda key: BackupRequest(key, with_state, 2 * SECOND))


def write_part(file: IO[bytes], folder: Path, robot: str, response: BackupResponse) -> PartSummary:
    """Append the part of a robot whose files are in `folder`."""
    assert response.status is Status.DECIDED, response
    folder.mkdir(parents=True, exist_ok=True)
    capture = PartCapture(folder, folder / '.backup', 'zoo', robot, 1)
    capture.stage(response).result()
    summary = capture.outcome
    assert isinstance(summary, PartSummary), summary
    capture.read(0, summary.size, file.write).result()
    capture.close()
    return summary


def write_archive(
    directory: Path, responses: Mapping[str, BackupResponse], missing: Sequence[str] = ()
) -> Path:
    """Write an archive; the files of each robot are in `directory`/old/<robot>."""
    directory.mkdir(parents=True, exist_ok=True)
    path = directory / 'backup.tar'
    with new_archive(path) as file:
        parts = [
            write_part(file, directory / 'old' / robot, robot, response)
            for robot, response in responses.items()
        ]
        absent = dict.fromkeys(missing, 'it is not reachable')
        finish_archive(file, ArchiveIndex('zoo', '2026-05-01T12:00:00+00:00', tuple(parts), absent))
    return path


def backed_up(swarm: VirtualSwarm, directory: Path) -> Path:
    """Return an archive of all robots, with the replicated state of the first."""
    first = swarm.robots[0]
    return write_archive(
        directory, {x: backup_response(swarm, x, with_state=x == first) for x in swarm.robots}
    )


def write_swarm_file(directory: Path, robots: Sequence[str], **sections: object) -> Path:
    """Write the swarm.yaml of a swarm whose storage is in `directory`/new."""
    directory.mkdir(parents=True, exist_ok=True)
    content = {'swarm': 'zoo', 'robots': robots, 'storage': {'folder': str(directory / 'new')}}
    path = directory / 'swarm.yaml'
    path.write_bytes(msgspec.json.encode(content | sections))
    return path


def boot_from(swarm: VirtualSwarm, directory: Path) -> None:
    """Restart the robots of a swarm with the logs that were restored in `directory`/new."""
    for robot in swarm.robots:
        swarm.world.crash(robot)
    for robot in swarm.robots:
        folder = directory / 'new' / 'zoo' / robot
        with closing(SqliteStorage(folder, swarm='zoo', robot=robot)) as storage:
            found = storage.load()
        swarm.world.replace_disk(robot)
        with closing(swarm.world.disk(robot).open()) as disk:
            disk.boot(found.incarnation)
            disk.write(Persist(hard_state=found.hard_state, snapshot=found.snapshot), found.records)
        swarm.world.start(robot)
