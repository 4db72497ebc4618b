"""Finds the changes of keys that this machine knows, for a restore or a recovery."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.storage.database import DATABASE_FILE
from swarm_consensus.core.storage.set_aside import salvage_records
from swarm_consensus.features.admin.access.history.merging import MergedHistory
from swarm_consensus.features.admin.access.history.messages import KeyringChange
from swarm_consensus.features.admin.access.stored_changes import (
    CHANGES_FILE,
    read_changes_file,
    recorded_changes,
)
from swarm_consensus.operations.recovery.machine import place_of


def known_changes(swarm: Swarm) -> dict[str, list[KeyringChange]]:
    """
    Return the changes in the key directory and in each storage of the swarm, by path.

    That includes other robots, and the storages that a restore, a recovery or damage has set aside.

    :raises KeysError: the file in the key directory is unusable.
    """
    found = {}
    if swarm.keys_folder:
        path = Path(swarm.keys_folder) / CHANGES_FILE
        found[str(path)] = read_changes_file(path, swarm.name)
    base = place_of(swarm, swarm.robots[0].name).folder.parent
    for pattern in (f'*/{DATABASE_FILE}', f'*/*/{DATABASE_FILE}'):
        for database in sorted(base.glob(pattern)):
            found[str(database.parent)] = recorded_changes(salvage_records(database.parent))
    return found


def kept_lines(history: MergedHistory) -> Iterator[str]:
    """Yield what the user must know about the changes that were taken from this machine."""
    yield from (f'keys: kept {each}' for each in history.added)
    yield from (f'WARNING: {line}' for line in history.warnings())
