"""Keeps the file of changes in the key directory in step with the running swarm."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
import sys

from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.radio.wire.errors import KeysError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.storage.folder import unused_path
from swarm_consensus.features.admin.access.history.merging import MergedHistory, merge_histories
from swarm_consensus.features.admin.access.history.messages import KeyringChange
from swarm_consensus.features.admin.access.stored_changes import (
    CHANGES_FILE,
    read_changes_file,
    write_changes_file,
)


def compare_with_file(swarm: Swarm, changes: Sequence[KeyringChange]) -> MergedHistory:
    """Return a robot's changes, continued by the file. A bad file must not delay a revocation."""
    path = _path(swarm)
    try:
        saved = read_changes_file(path, swarm.name)
    except KeysError as error:
        _warn(str(error))
        saved = []
    return merge_histories(swarm.name, changes, {str(path): saved})


def save_changes(swarm: Swarm, changes: Sequence[KeyringChange]) -> None:
    """Write the committed changes beside the keys. A file with other changes is moved aside."""
    path = _path(swarm)
    try:
        merged = merge_histories(
            swarm.name, changes, {str(path): read_changes_file(path, swarm.name)}
        )
        problems = list(merged.warnings())
        changes = merged.changes
    except KeysError:
        problems = [f'{path} could not be used']
    try:
        if problems:
            aside = path.rename(unused_path(path, '.old'))
            _warn(*problems, f'the former file is now {aside}')
        write_changes_file(path, swarm.name, changes)
    except OSError as error:
        _warn(
            f'{path} cannot be written: {error.strerror}. A restore on empty disks would lose this '
            'change; repeat the command when the directory is writable'
        )
        return
    print(escaped(f"saved in {path}; copy that file to each robot's keys, for a restore"))


def _path(swarm: Swarm) -> Path:
    return Path(swarm.keys_folder) / CHANGES_FILE


def _warn(*lines: str) -> None:
    for line in lines:
        print(escaped(f'WARNING: {line}'), file=sys.stderr)
