"""The data that each release stored; test/stored/README.md describes it."""

from __future__ import annotations

import json
from pathlib import Path
import tarfile
from typing import Any

import pytest

from swarm_consensus.core.ros.node.consensus_settings import robot_from
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.storage.folder import robot_folder
from swarm_consensus.core.storage.recovery import Opened, SqlitePlace, open_recovering
from swarm_consensus.missions import Registry
from swarm_consensus.simulation import world
from swarm_testing import stored_missions
from swarm_testing.virtual_swarm import VirtualSwarm

RELEASES = ('0.1.0', '0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0')
RELEASES_WITH_BACKUPS = RELEASES[2:]
FOLDER = Path(__file__).parents[2] / 'stored'


def unpack(name: str, folder: Path) -> dict[str, Any]:
    """Unpack an archive into a directory, and return its JSON file."""
    with tarfile.open(FOLDER / f'{name}.tar.xz') as archive:
        # Python 3.11.2 has no filters, and later versions warn without one.
        archive.extraction_filter = getattr(tarfile, 'data_filter', None)
        archive.extractall(folder)  # noqa: S202
    return json.loads((FOLDER / f'{name}.json').read_text(encoding='utf-8'))


def swarm_on(storage: Path, parameters: dict[str, Any], patch: pytest.MonkeyPatch) -> VirtualSwarm:
    """
    Boot robots in virtual time from real storage directories.

    Stop them with `world.leave`, which closes the files.
    """
    name = parameters['swarm']

    def open_directory(_disk: object, *, robot: str, **options: Any) -> Opened:
        place = SqlitePlace(robot_folder(storage, name, robot), name, robot)
        opened = open_recovering(place, robot=robot, **options)
        assert not opened.notice and not opened.records_lost, opened.notice
        return opened

    patch.setattr(world, 'open_recovering', open_directory)
    values = [with_defaults({**parameters, 'robot': robot}) for robot in parameters['robots']]
    return VirtualSwarm(
        [robot_from(each)[0] for each in values],
        missions=lambda _: Registry({'deliver': stored_missions.deliver}),
    )
