"""The SQLite files of a robot's log: creation, opening and error translation."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
import os
from pathlib import Path
import sqlite3

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.log.raft.entry import HardState
from swarm_consensus.core.storage.errors import (
    StorageDamaged,
    StorageError,
    StorageForeign,
    StorageFull,
    StorageVersionError,
)
from swarm_consensus.core.storage.folder import storage_error, sync_folder
from swarm_consensus.core.storage.journal import drop_cached_pages
from swarm_consensus.core.storage.record_rows import RecordChange, RecordRows
from swarm_consensus.core.storage.rows import (
    SCHEMA,
    SCHEMA_VERSION,
    TAIL_VERSION,
    RowError,
    StateRow,
    boot_row,
    identity_row,
    read_identity,
)
from swarm_consensus.core.storage.wal import FRAME_HEADER_BYTES, HEADER_BYTES

DATABASE_FILE = 'log.sqlite'
TAIL_SUFFIX = '-tail'
COMMITTED_SUFFIX = '-committed'
# The files that belong to a database; '-journal' exists only if it was opened in another mode.
COMPANIONS = ('-wal', '-shm', '-journal', TAIL_SUFFIX, COMMITTED_SUFFIX)
APPLICATION_ID = 0x53574331  # 'SWC1'
_VERSIONS = (SCHEMA_VERSION, TAIL_VERSION)
PAGE_BYTES = 4096
# Write-ahead log size, in pages, at which SQLite checkpoints: one stall of a few milliseconds every
# 500 small writes.
CHECKPOINT_PAGES = 1000
# Large batches overshoot the checkpoint threshold, so the preallocated log has extra space.
_WAL_PAGES = CHECKPOINT_PAGES + 64

# Disk and system errors; any other code means that the file is corrupt.
_WORLD_CODES = frozenset(
    {
        sqlite3.SQLITE_BUSY,
        sqlite3.SQLITE_CANTOPEN,
        sqlite3.SQLITE_INTERRUPT,
        sqlite3.SQLITE_IOERR,
        sqlite3.SQLITE_LOCKED,
        sqlite3.SQLITE_NOLFS,
        sqlite3.SQLITE_NOMEM,
        sqlite3.SQLITE_PERM,
        sqlite3.SQLITE_PROTOCOL,
        sqlite3.SQLITE_READONLY,
    }
)


def companion(database: Path, suffix: str) -> Path:
    """Return the path of one of a database's `COMPANIONS`."""
    return database.with_name(database.name + suffix)


def create_database(
    path: Path,
    *,
    swarm: str,
    robot: str,
    incarnation: int = 0,
    lost: str = '',
    records: Sequence[Record] = (),
) -> None:
    """
    Create a database under a temporary name and rename it when complete.

    An empty file with the final name therefore indicates damage, not a crash during creation.

    :param path: final path of the database; it must not exist.
    :param incarnation: last boot number to store.
    :param lost: loss token, for a robot that lost its log.
    :param records: the first records.
    :raises sqlite3.Error, OSError: creation failed; `path` does not exist.
    """
    folder = path.parent
    draft = folder / f'{DATABASE_FILE}.new'
    for left_behind in folder.glob(f'{draft.name}*'):
        left_behind.unlink()
    connection = connect(draft)
    try:
        connection.execute('BEGIN IMMEDIATE')
        for statement in SCHEMA.split(';'):
            connection.execute(statement)
        connection.execute(
            'INSERT INTO identity VALUES (?, ?, ?, ?)', identity_row(swarm, robot, SCHEMA_VERSION)
        )
        connection.execute('INSERT INTO boot VALUES (0, ?, ?)', boot_row(incarnation))
        change = RecordRows().plan(records)
        put_records(connection, change)
        connection.execute(
            'INSERT INTO state VALUES (0, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)',
            StateRow(HardState(lost=lost), records=change.checksum).row(),
        )
        connection.execute(f'PRAGMA application_id = {APPLICATION_ID}')
        connection.execute(f'PRAGMA user_version = {SCHEMA_VERSION}')
        connection.execute('COMMIT')
        # Checkpoint explicitly: closing would do it too, but would hide a failure.
        connection.execute('PRAGMA wal_checkpoint(TRUNCATE)')
    finally:
        connection.close()
    draft.rename(path)
    sync_folder(folder)


def put_records(connection: sqlite3.Connection, change: RecordChange) -> None:
    """Apply a batch's record changes to the table."""
    if change.emptied:
        connection.executemany('DELETE FROM record WHERE slot = ?', change.emptied)
    connection.executemany('REPLACE INTO record VALUES (?, ?, ?, ?)', change.rows)


def preallocate_wal(database: Path) -> None:
    """Create a missing write-ahead log filled with zeros (empty to SQLite), and sync it."""
    path = companion(database, '-wal')
    if path.exists() and path.stat().st_size:
        return
    zeros = bytes(HEADER_BYTES + _WAL_PAGES * (FRAME_HEADER_BYTES + PAGE_BYTES))
    try:
        with path.open('wb') as file:
            file.write(zeros)
            file.flush()
            os.fsync(file.fileno())
            drop_cached_pages(file.fileno())
    except OSError:
        # A partial log is useless and wastes space.
        path.unlink(missing_ok=True)
        raise
    sync_folder(database.parent)


def connect(path: Path) -> sqlite3.Connection:
    """
    Open a database with every commit synced.

    :raises StorageError: the file system does not support the required mode.
    """
    # Only the runtime's thread uses the connection, but another thread may open it.
    connection = sqlite3.connect(path, isolation_level=None, check_same_thread=False, timeout=1.0)
    try:
        # Exclusive mode, set before the log is first used, avoids the shared-memory file, whose
        # growth can fail on a full disk with errors that SQLite does not distinguish.
        connection.execute('PRAGMA locking_mode = EXCLUSIVE')
        connection.execute(f'PRAGMA page_size = {PAGE_BYTES}')
        connection.execute('PRAGMA synchronous = FULL')
        connection.execute(f'PRAGMA wal_autocheckpoint = {CHECKPOINT_PAGES}')
        # Some builds overwrite the pages of deleted rows, which writes every entry once more.
        connection.execute('PRAGMA secure_delete = FAST')
        # Limit the harm that a damaged page can do.
        connection.execute('PRAGMA trusted_schema = OFF')
        connection.execute('PRAGMA cell_size_check = ON')
        (mode,) = connection.execute('PRAGMA journal_mode = WAL').fetchone()
        if mode != 'wal':
            raise StorageError(path, f'this file system allows journal mode {mode} only, not WAL')
    except BaseException:
        connection.close()
        raise
    return connection


def check_identity(connection: sqlite3.Connection, path: Path, swarm: str, robot: str) -> int:
    """
    Check that a database belongs to this robot, and return its version.

    :raises StorageForeign, StorageVersionError, StorageDamaged: see `SqliteStorage`.
    """
    (application,) = connection.execute('PRAGMA application_id').fetchone()
    (version,) = connection.execute('PRAGMA user_version').fetchone()
    tables = {name for (name,) in connection.execute('SELECT name FROM sqlite_schema')}
    if application == 0 and version == 0 and not tables:
        raise StorageDamaged(path, 'offset 0', 'the file is empty')
    content = _content_version(connection) if 'identity' in tables else 0
    if content in _VERSIONS and (application, version) != (APPLICATION_ID, content):
        raise StorageDamaged(path, 'offset 60', 'the header has a wrong application id or version')
    if application != APPLICATION_ID:
        raise StorageForeign(
            path, 'another program made this file; specify another storage directory'
        )
    if version not in _VERSIONS:
        raise StorageVersionError(
            path,
            f'written in version {version}, this package reads {SCHEMA_VERSION}; install the '
            'swarm_consensus that wrote it, or remove the robot from the swarm and let it '
            'join again with an empty directory',
        )
    with report_row_damage(path, 'table identity'):
        rows = connection.execute('SELECT * FROM identity').fetchall()
        its_swarm, its_robot, content_version = read_identity(rows)
    if (its_swarm, its_robot) != (swarm, robot):
        raise StorageForeign(
            path,
            f"the log of robot '{its_robot}' of swarm '{its_swarm}', not of robot '{robot}' of "
            f"swarm '{swarm}'; specify another storage directory",
        )
    return content_version


def _content_version(connection: sqlite3.Connection) -> int:
    """Return the version in the table `identity`, or 0 if it is unreadable."""
    rows = connection.execute('SELECT * FROM identity').fetchall()
    try:
        return read_identity(rows)[2] if all(len(row) == 4 for row in rows) else 0
    except RowError:
        return 0


@contextmanager
def report_row_damage(path: Path, place: str) -> Iterator[None]:
    """Translate a RowError into StorageDamaged."""
    try:
        yield
    except RowError as error:
        raise StorageDamaged(path, place, str(error)) from error


@contextmanager
def typed_errors(path: Path) -> Iterator[None]:
    """
    Translate SQLite and system errors into storage errors.

    :raises StorageFull: the disk is full; nothing was written.
    :raises StorageDamaged: SQLite cannot parse the file.
    :raises StorageError: the disk or the system failed.
    """
    try:
        yield
    except sqlite3.Error as error:
        raise _to_storage_error(path, error) from error
    except OSError as error:
        raise storage_error(path, error, 'the log cannot be used') from error


def _to_storage_error(path: Path, error: sqlite3.Error) -> StorageError:
    # An error without a code means that the sqlite3 module could not parse a value it read.
    code = getattr(error, 'sqlite_errorcode', sqlite3.SQLITE_CORRUPT) & 0xFF
    if code == sqlite3.SQLITE_FULL:
        return StorageFull(path, 'no space left on the disk; nothing was written')
    if code in _WORLD_CODES:
        name = getattr(error, 'sqlite_errorname', '')
        return StorageError(path, f'the disk failed: {error} ({name})')
    # The SQL statements are fixed and valid, so any other error means corrupt data.
    return StorageDamaged(path, 'an unknown place', str(error))
