"""
Vote, log, snapshot and records of one robot in SQLite.

It uses a write-ahead log, with one transaction and one sync per batch.

On ext4, with one 100-byte entry per write, SQLite has a p50 of 0.14 ms, against 0.11 ms for a
preallocated custom file with fdatasync. That does not justify a custom format. Zero-filling
SQLite's log file in advance does help: syncing a growing file waits for the file system journal, up
to 4 ms if other programs are writing.

A snapshot replaces the previous one in a single transaction. The entries it covers leave the log
immediately, but their rows are deleted a few at a time by later writes, so that no write stalls.
The file does not shrink: reusing free pages costs nothing, while releasing them would move other
pages.

This package verifies everything it reads: rows have checksums (rows.py), the log has a checksum
chain (rows.py), and wal.py detects damage that SQLite would ignore.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from pathlib import Path
import sqlite3
import struct

from swarm_consensus.core.base.records import RECORDS_LOST_KEY, Record
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.raft.effects import Persist
from swarm_consensus.core.raft.entry import Entry, EntryKind, Snapshot, SnapshotMark
from swarm_consensus.core.storage.database import (
    APPLICATION_ID,
    DATABASE_FILE,
    connect,
    create_database,
    preallocate_wal,
    put_records,
    typed_errors,
)
from swarm_consensus.core.storage.errors import (
    StorageDamaged,
    StorageError,
    StorageForeign,
    StorageFull,
    StorageVersionError,
)
from swarm_consensus.core.storage.folder import FolderLock, make_folder, sync_folder
from swarm_consensus.core.storage.port import RecordsCopy, Recovered, require_joined
from swarm_consensus.core.storage.record_rows import RecordRows, read_records
from swarm_consensus.core.storage.rows import (
    COMMITTED_TABLE,
    SCHEMA_VERSION,
    Row,
    RowError,
    StateRow,
    boot_row,
    committed_row,
    link,
    read_boot,
    read_identity,
    read_snapshot,
    read_state,
    snapshot_row,
)
from swarm_consensus.core.storage.set_aside import finish_replacing
from swarm_consensus.core.storage.wal import check_wal

# Rows covered by the snapshot that each write deletes, plus more per added entry: less than a page
# of work, but faster than the log can grow.
SWEEP_ROWS = 64
# Persist the commit index only once per this many writes, since it adds a page to the sync.
COMMITTED_WRITES = 16
_NOTHING = Persist()


class SqliteStorage:
    """
    A `Storage` in a directory, locked by this process until `close`.

    :param folder: the directory; created if missing.
    :raises StorageLocked: another process is using the directory.
    :raises StorageForeign: it belongs to another robot, swarm or program.
    :raises StorageVersionError: another version of this package wrote it.
    :raises StorageDamaged: its files are damaged.
    :raises StorageFull: the disk is full.
    """

    def __init__(self, folder: Path, *, swarm: str, robot: str) -> None:
        self._path = folder / DATABASE_FILE
        self._connection: sqlite3.Connection | None = None
        self._failed = ''
        # The reported commit index, the persisted one, and the writes since it was persisted.
        self._committed = self._committed_kept = self._committed_age = 0
        make_folder(folder)
        self._lock = FolderLock(folder, robot)
        try:
            with self._typed_errors():
                finish_replacing(folder)
                check_wal(self._path)
                if not self._path.exists():
                    create_database(self._path, swarm=swarm, robot=robot)
                preallocate_wal(self._path)
                self._connection = connect(self._path)
                self._check(swarm, robot)
                with self._damage_in('table state'):
                    self._state = read_state(self._rows('state'))
                self._mark = self._read_mark()
                self._records, _ = self._read_records()
                self._swept = self._first_row()
        except BaseException:
            self.close()
            raise

    # -- the port -----------------------------------------------------------------------------

    @property
    def last_boot(self) -> int:
        """Return the number of the last boot; see `Storage`."""
        with self._typed_errors():
            return self._read_boot()

    def boot(self, now_ms: int) -> int:
        """Start a boot; see `Storage`."""
        with self._transaction() as connection:
            incarnation = max(self._read_boot() + 1, now_ms)
            connection.execute(
                'UPDATE boot SET incarnation = ?, checksum = ?', boot_row(incarnation)
            )
            connection.execute(COMMITTED_TABLE)
        return incarnation

    def load(self) -> Recovered:
        """Return the durable state; see `Storage`."""
        self._alive()
        with self._typed_errors():
            with self._damage_in('the snapshot'):
                snapshot = read_snapshot(self._rows('snapshot'), self._state)
            _, records = self._read_records()
            lost = any(record.key == RECORDS_LOST_KEY for record in records)
            return Recovered(
                self._read_boot(),
                self._state.hard_state,
                tuple(self._read_entries()),
                snapshot,
                tuple(record for record in records if record.key != RECORDS_LOST_KEY),
                lost,
                self._read_committed(),
            )

    def copy_records(self) -> RecordsCopy:
        """Copy the durable records; see `Storage`."""
        with self._typed_errors():
            rows = self._alive().execute('SELECT * FROM record').fetchall()
        checksum = self._state.records

        def checked() -> tuple[Record, ...]:
            with self._damage_in('table record'):
                _, records = read_records(rows, checksum)
            return tuple(record for record in records if record.key != RECORDS_LOST_KEY)

        return checked

    def note_committed(self, index: int) -> None:
        """Record the commit index; see `Storage`."""
        self._committed = index

    def write_records(self, records: Sequence[Record]) -> None:
        """Write and remove records only; see `Storage`."""
        self.write(_NOTHING, records)

    def write(self, persist: Persist, records: Sequence[Record] = ()) -> None:
        """Make a batch durable; see `Storage`."""
        if persist == _NOTHING and not records:
            return
        state, mark = self._state, self._mark
        if persist.hard_state is not None:
            state = replace(state, hard_state=persist.hard_state)
        change = self._records.plan(records) if records else None
        if change is not None:
            state = replace(state, records=change.checksum)
        with self._transaction() as connection:
            stays = require_joined(persist, mark, state.last_index, self._term_at)
            if change is not None:
                put_records(connection, change)
            if persist.snapshot is not None:
                state = self._put_snapshot(connection, state, persist.snapshot, stays)
                mark = persist.snapshot.mark
            if persist.entries:
                state = self._put_entries(connection, state, persist.entries)
            swept = self._sweep(connection, state, len(persist.entries))
            self._committed_age += 1
            if self._committed_age >= COMMITTED_WRITES:
                self._keep_committed(connection, state)
            connection.execute(
                'UPDATE state SET term = ?, vote = ?, lost = ?, mark_index = ?, mark_chain = ?, '
                'last_index = ?, chain = ?, snapshot = ?, records = ?, checksum = ?',
                state.row(),
            )
        self._state, self._mark, self._swept = state, mark, swept
        if change is not None:
            self._records.carry_out(change)

    def close(self) -> None:
        """Release the directory; see `Storage`."""
        connection, self._connection = self._connection, None
        try:
            if connection is not None:
                if self._committed > self._committed_kept and not self._failed:
                    # If the disk is full, close without persisting the commit index.
                    with suppress(sqlite3.Error):
                        self._keep_committed(connection, self._state)
                connection.close()
        finally:
            self._lock.release()

    def copy_to(self, folder: Path) -> None:
        """
        Durably copy the database into another directory, where it appears complete or not at all.

        :raises StorageError: the copy failed; this storage is unchanged.
        """
        make_folder(folder)
        draft = folder / f'{DATABASE_FILE}.new'
        with typed_errors(draft):
            with closing(sqlite3.connect(draft)) as copy:
                copy.execute('PRAGMA synchronous = FULL')
                self._alive().backup(copy)
            draft.rename(folder / DATABASE_FILE)
            sync_folder(folder)

    # -- opening ------------------------------------------------------------------------------

    def _check(self, swarm: str, robot: str) -> None:
        """Check that the database belongs to this robot and has a supported format."""
        connection = self._alive()
        (application,) = connection.execute('PRAGMA application_id').fetchone()
        (version,) = connection.execute('PRAGMA user_version').fetchone()
        tables = {name for (name,) in connection.execute('SELECT name FROM sqlite_schema')}
        if application == 0 and version == 0 and not tables:
            raise StorageDamaged(self._path, 'offset 0', 'the file is empty')
        if (application, version) != (APPLICATION_ID, SCHEMA_VERSION):
            if self._is_ours(tables):
                raise StorageDamaged(
                    self._path, 'offset 60', 'the header does not name the program of its content'
                )
            if application != APPLICATION_ID:
                raise StorageForeign(
                    self._path, 'another program made this file; specify another storage directory'
                )
            raise StorageVersionError(
                self._path,
                f'written in version {version}, this package reads {SCHEMA_VERSION}; install the '
                'swarm_consensus that wrote it, or remove the robot from the swarm and let it '
                'join again with an empty directory',
            )
        with self._damage_in('table identity'):
            found = read_identity(connection.execute('SELECT * FROM identity').fetchall())
        if found[:2] != (swarm, robot):
            raise StorageForeign(
                self._path,
                f"the log of robot '{found[1]}' of swarm '{found[0]}', not of robot '{robot}' of "
                f"swarm '{swarm}'; specify another storage directory",
            )

    def _is_ours(self, tables: set[str]) -> bool:
        """Return whether the content has the current schema, regardless of the header."""
        if 'identity' not in tables:
            return False
        rows = self._alive().execute('SELECT * FROM identity').fetchall()
        try:
            return all(len(row) == 4 for row in rows) and read_identity(rows)[2] == SCHEMA_VERSION
        except RowError:
            return False

    # -- reading ------------------------------------------------------------------------------

    def _rows(self, table: str) -> list[Row]:
        """Return the rows of a single-row table, without `id`."""
        return [row[1:] for row in self._alive().execute(f'SELECT * FROM {table}')]

    def _read_boot(self) -> int:
        with self._damage_in('table boot'):
            return read_boot(self._rows('boot'))

    def _read_mark(self) -> SnapshotMark | None:
        with self._damage_in('the snapshot'):
            snapshot = read_snapshot(self._rows('snapshot'), self._state)
        return None if snapshot is None else snapshot.mark

    def _read_records(self) -> tuple[RecordRows, list[Record]]:
        """Return the slot table and all records, sorted by key."""
        rows = self._alive().execute('SELECT * FROM record').fetchall()
        with self._damage_in('table record'):
            return read_records(rows, self._state.records)

    def _read_committed(self) -> int:
        """Return the stored commit index, or 0 if it is missing or does not match this log."""
        connection = self._alive()
        if not connection.execute(
            "SELECT 1 FROM sqlite_schema WHERE name = 'committed'"
        ).fetchone():
            return 0
        for index, term, checksum in self._rows('committed'):
            if isinstance(index, int) and isinstance(term, int) and index >= 0 and term >= 0:
                intact = committed_row(index, term) == (index, term, checksum)
                if intact and (index <= self._state.mark_index or self._term_at(index) == term):
                    return index
        return 0

    def _first_row(self) -> int:
        (first,) = self._alive().execute('SELECT min(idx) FROM entry').fetchone()
        # A non-integer index is detected later, when the log is read.
        return first if isinstance(first, int) else self._state.mark_index + 1

    def _read_entries(self) -> Iterator[Entry]:
        state = self._state
        expected, chain = state.mark_index + 1, state.mark_chain
        for index, term, kind, data, stored in self._alive().execute(
            'SELECT idx, term, kind, data, chain FROM entry WHERE idx > ? ORDER BY idx',
            (state.mark_index,),
        ):
            if index != expected:
                raise StorageDamaged(self._path, f'log entry {expected}', 'it is missing')
            entry, chain = self._checked(chain, index, term, kind, data, stored)
            yield entry
            expected += 1
        if expected - 1 != state.last_index or chain != state.chain:
            raise StorageDamaged(
                self._path,
                f'log entry {expected}',
                f'the log ends before it; it was written up to entry {state.last_index}',
            )

    def _checked(
        self, before: int, index: int, term: int, kind: int, data: bytes, stored: int
    ) -> tuple[Entry, int]:
        """Verify a row against the previous chain value; return its entry and chain value."""
        try:
            entry = Entry(index, term, EntryKind(kind), data)
            chain = link(before, entry)
        except (ValueError, struct.error, TypeError) as error:
            raise StorageDamaged(self._path, f'log entry {index}', str(error)) from error
        if chain != stored:
            raise StorageDamaged(
                self._path, f'log entry {index}', 'its checksum is not that of its content'
            )
        return entry, chain

    def _term_at(self, index: int) -> int | None:
        """Return the term of a stored entry, verified because truncation depends on it."""
        if not self._state.mark_index < index <= self._state.last_index:
            return None
        row = (
            self._alive()
            .execute('SELECT idx, term, kind, data, chain FROM entry WHERE idx = ?', (index,))
            .fetchone()
        )
        if row is None:
            raise StorageDamaged(self._path, f'log entry {index}', 'it is missing')
        entry, _ = self._checked(self._chain_at(self._state, index - 1), *row)
        return entry.term

    def _chain_at(self, state: StateRow, index: int) -> int:
        """Return the chain at a stored entry, or at the mark of the snapshot."""
        if index == state.mark_index:
            return state.mark_chain
        if index == state.last_index:
            return state.chain
        row = self._alive().execute('SELECT chain FROM entry WHERE idx = ?', (index,)).fetchone()
        if row is None:
            raise StorageDamaged(self._path, f'log entry {index}', 'it is missing')
        chain: int = row[0]
        return chain

    # -- writing ------------------------------------------------------------------------------

    def _put_snapshot(
        self, connection: sqlite3.Connection, state: StateRow, snapshot: Snapshot, stays: bool
    ) -> StateRow:
        row = snapshot_row(snapshot)
        checksum = row[-1]
        assert isinstance(checksum, int)
        # Delete first, so that the new snapshot can reuse the old one's pages.
        connection.execute('DELETE FROM snapshot')
        connection.execute('INSERT INTO snapshot VALUES (0, ?, ?, ?, ?, ?)', row)
        index = snapshot.mark.index
        if stays:
            chain = self._chain_at(state, index)
            return replace(state, mark_index=index, mark_chain=chain, snapshot=checksum)
        # SQLite runs a DELETE without a condition quickly, however long the log is.
        connection.execute('DELETE FROM entry')
        return replace(
            state, mark_index=index, mark_chain=checksum, last_index=index, chain=checksum,
            snapshot=checksum,
        )  # fmt: skip

    def _put_entries(
        self, connection: sqlite3.Connection, state: StateRow, entries: tuple[Entry, ...]
    ) -> StateRow:
        first_index = entries[0].index
        chain = self._chain_at(state, first_index - 1)
        if first_index <= state.last_index:
            connection.execute('DELETE FROM entry WHERE idx >= ?', (first_index,))
        rows = []
        for entry in entries:
            chain = link(chain, entry)
            rows.append((entry.index, entry.term, int(entry.kind), entry.data, chain))
        connection.executemany('INSERT INTO entry VALUES (?, ?, ?, ?, ?)', rows)
        return replace(state, last_index=entries[-1].index, chain=chain)

    def _keep_committed(self, connection: sqlite3.Connection, state: StateRow) -> None:
        self._committed_age = 0
        index = min(self._committed, state.last_index)
        if index <= max(self._committed_kept, state.mark_index):
            return
        (term,) = connection.execute('SELECT term FROM entry WHERE idx = ?', (index,)).fetchone()
        connection.execute('REPLACE INTO committed VALUES (0, ?, ?, ?)', committed_row(index, term))
        self._committed_kept = index

    def _sweep(self, connection: sqlite3.Connection, state: StateRow, added: int) -> int:
        """Delete some rows covered by the snapshot; return the first index that may remain."""
        if self._swept > state.mark_index:
            return self._swept
        end = min(state.mark_index + 1, self._swept + SWEEP_ROWS + 2 * added)
        connection.execute('DELETE FROM entry WHERE idx < ?', (end,))
        return end

    def _alive(self) -> sqlite3.Connection:
        if self._failed:
            raise StorageError(self._path, f'an earlier write failed ({self._failed}); restart')
        if self._connection is None:
            raise StorageError(self._path, 'this storage is closed')
        return self._connection

    @contextmanager
    def _transaction(self) -> Iterator[sqlite3.Connection]:
        """Commit the block durably, or roll it back on failure."""
        connection = self._alive()
        with self._typed_errors():
            connection.execute('BEGIN IMMEDIATE')
            try:
                yield connection
                connection.execute('COMMIT')
            except BaseException:
                # After some errors, SQLite has already rolled back.
                if connection.in_transaction:
                    connection.execute('ROLLBACK')
                raise

    @contextmanager
    def _typed_errors(self) -> Iterator[None]:
        try:
            with typed_errors(self._path):
                yield
        except StorageFull:
            raise
        except StorageError as error:
            # The kernel's cache may now differ from the disk (a failed fsync is not retried), so
            # refuse all further use.
            self._failed = str(error)
            raise

    @contextmanager
    def _damage_in(self, place: str) -> Iterator[None]:
        try:
            yield
        except RowError as error:
            raise StorageDamaged(self._path, place, str(error)) from error
