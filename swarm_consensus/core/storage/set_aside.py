"""
Moves a damaged storage aside within its directory and replaces it with an empty one marked as lost.

The order of the steps makes this atomic. The new database is first completed as
`log.sqlite.lost-<boot>`, which is the commit point: before it exists nothing has changed, and
afterwards every open completes the remaining steps (`finish_replacing`). The damaged files move to
`damaged-<boot>/`, then the new database is renamed. Nothing is ever deleted.

The storage of an earlier generation (generation.py) is replaced in the same way, by way of
`log.sqlite.next-<boot>`, and moves to `before-recovery-<boot>/`.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing, suppress
from itertools import chain
from pathlib import Path
import sqlite3

from swarm_consensus.core.base.records import RECORDS_LOST_KEY, Record
from swarm_consensus.core.storage.database import (
    COMPANIONS,
    DATABASE_FILE,
    create_database,
    typed_errors,
)
from swarm_consensus.core.storage.folder import FolderLock, make_folder, sync_folder
from swarm_consensus.core.storage.record_rows import is_intact
from swarm_consensus.core.storage.rows import RowError, read_boot
from swarm_consensus.core.storage.wal import merge_wal

_LOST = f'{DATABASE_FILE}.lost-'
_DAMAGED = 'damaged-'
_NEXT = f'{DATABASE_FILE}.next-'
BEFORE_RECOVERY = 'before-recovery-'
# The directory for the old files, by the name of the new database.
_ASIDE = {_LOST: _DAMAGED, _NEXT: BEFORE_RECOVERY}
_UNREADABLE = (OSError, sqlite3.Error, RowError, ValueError)


def replace_database(
    folder: Path,
    *,
    swarm: str,
    robot: str,
    incarnation: int,
    lost: str,
    records: Sequence[Record] | None = None,
) -> Path:
    """
    Replace the database with one that has no log and is marked as lost.

    :param incarnation: boot number, higher than that of any earlier recovery.
    :param records: the records to keep from an outdated database; None if it is damaged.
    :returns: the directory with the old files.
    :raises StorageLocked: another process is using the directory.
    :raises StorageError: the replacement failed; the old files were not moved.
    """
    prefix = _LOST if records is None else _NEXT
    if records is None:
        records = (Record(RECORDS_LOST_KEY, lost.encode()),) if lost else ()
    make_folder(folder)
    lock = FolderLock(folder, robot)
    try:
        with typed_errors(folder / DATABASE_FILE):
            create_database(
                folder / f'{prefix}{incarnation}',
                swarm=swarm,
                robot=robot,
                incarnation=incarnation,
                lost=lost,
                records=records,
            )
            finish_replacing(folder)
    finally:
        lock.release()
    return folder / f'{_ASIDE[prefix]}{incarnation}'


def finish_replacing(folder: Path) -> None:
    """
    Finish a recovery that a crash interrupted, if there is one.

    The directory must be locked.

    :raises OSError: a file cannot be moved.
    """
    waiting = [
        (*each, name) for prefix, name in _ASIDE.items() for each in _numbered(folder, prefix)
    ]
    for number, fresh, prefix in sorted(waiting)[-1:]:
        aside = folder / f'{prefix}{number}'
        aside.mkdir(mode=0o700, exist_ok=True)
        for name in (DATABASE_FILE, *(DATABASE_FILE + end for end in COMPANIONS)):
            if (folder / name).exists():
                (folder / name).rename(aside / name)
        sync_folder(aside)
        # Sync before the rename: the old write-ahead log must never be paired with the new
        # database.
        sync_folder(folder)
        fresh.rename(folder / DATABASE_FILE)
        sync_folder(folder)


def salvage_incarnation(folder: Path) -> int:
    """
    Return the highest boot number that is still readable in a directory, or 0.

    The sources are the names of earlier recoveries and the damaged database with the intact part of
    its write-ahead log, if the boot row's checksum is valid.
    """
    found = [number for prefix in chain(*_ASIDE.items()) for number, _ in _numbered(folder, prefix)]
    connection = sqlite3.connect(':memory:')
    try:
        connection.deserialize(merge_wal(folder / DATABASE_FILE))
        rows = connection.execute('SELECT incarnation, checksum FROM boot').fetchall()
        found.append(read_boot(rows))
    except _UNREADABLE:
        # Expected for a damaged database; the caller falls back to the wall-clock time.
        pass
    finally:
        connection.close()
    return max(found, default=0)


def salvage_records(folder: Path) -> list[Record]:
    """Return the intact records of a database that may be damaged or in use; it is only read."""
    records = []
    # Damage ends the reading, and the rows before it still count.
    with closing(sqlite3.connect(':memory:')) as connection, suppress(*_UNREADABLE):
        connection.text_factory = lambda text: text.decode(errors='replace')
        connection.deserialize(merge_wal(folder / DATABASE_FILE))
        for row in connection.execute('SELECT slot, key, data, checksum FROM record'):
            if is_intact(row):
                records.append(Record(row[1], row[2]))
    return records


def describe_damaged(folder: Path) -> str:
    """Return a description of the number and size of the damaged copies in a directory."""
    kept = [path for _, path in _numbered(folder, _DAMAGED)]
    used = sum(file.stat().st_size for path in kept for file in path.iterdir())
    return (
        f'{len(kept)} in total, {used / 1000000.0:.1f} MB; delete them when they are no longer '
        'needed'
    )


def _numbered(folder: Path, prefix: str) -> list[tuple[int, Path]]:
    found = []
    for path in folder.glob(f'{prefix}*'):
        number = path.name.removeprefix(prefix)
        if number.isdecimal():
            found.append((int(number), path))
    return sorted(found)
