"""The storage directories of a swarm on this machine."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing
from pathlib import Path

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.storage.database import DATABASE_FILE
from swarm_consensus.core.storage.folder import default_folder, robot_folder
from swarm_consensus.core.storage.port import Recovered
from swarm_consensus.core.storage.recovery import SqlitePlace
from swarm_consensus.core.storage.set_aside import BEFORE_RECOVERY
from swarm_consensus.operations.recovery.plan import RecoveryError, RecoveryPlan
from swarm_consensus.operations.recovery.rewriting import recover


def place_of(swarm: Swarm, robot: str) -> SqlitePlace:
    """
    Return where a robot keeps its storage if it runs on this machine, as this user.

    :raises ValueError: the name is invalid.
    """
    if swarm.storage_folder:
        folder = robot_folder(Path(swarm.storage_folder), swarm.name, robot)
    else:
        folder = default_folder(swarm.name, robot)
    return SqlitePlace(folder, swarm.name, robot)


def read_storage(place: SqlitePlace) -> Recovered | None:
    """
    Return the content of a storage, or None if there is none.

    :raises StorageError: its robot runs, or it is damaged or foreign.
    """
    # The pattern also finds a database whose replacement was interrupted.
    if not any(place.folder.glob(f'{DATABASE_FILE}*')):
        return None
    with closing(place.open()) as storage:
        return storage.load()


def carry_out(
    place: SqlitePlace, stored: Recovered, plan: RecoveryPlan, added: Sequence[Record] = ()
) -> Path:
    """
    Copy the storage, then recover from it; return the directory of the copy.

    :param stored: the content that the plan was made for.
    :param added: records that the robot lacks.
    :raises RecoveryError, StorageError: the storage is unchanged.
    """
    with closing(place.open()) as storage:
        if storage.load() != stored:
            raise RecoveryError(f'{place.robot} has run in the meantime: repeat the command')
        aside = place.folder / f'{BEFORE_RECOVERY}{plan.generation.number}'
        storage.copy_to(aside)
        recover(storage, stored, plan, added)
    return aside
