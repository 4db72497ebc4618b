"""
Vote, log, snapshot and records of one robot in SQLite.

It uses a write-ahead log, with one transaction and one sync per batch. Zero-filling that file in
advance helps: syncing a growing file waits for the file system journal, up to 4 ms if other
programs are writing.

A transaction writes at least three pages. A small batch that only appends entries goes to a journal
instead, which takes one page (tail.py). The next transaction that changes the log or the vote moves
these entries into the database.

A snapshot replaces the previous one in a single transaction. The entries it covers leave the log
immediately, but their rows are deleted a few at a time by later writes, so that no write stalls.
The file does not shrink: reusing free pages costs nothing, while releasing them would move other
pages.

This package verifies everything it reads: rows have checksums (rows.py), the log has a checksum
chain (entry_rows.py), and wal.py detects damage that SQLite would ignore.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from functools import partial
from pathlib import Path
import sqlite3

from swarm_consensus.core.base.records import RECORDS_LOST_KEY, Record
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Snapshot, SnapshotMark
from swarm_consensus.core.storage.commit_file import CommitFile
from swarm_consensus.core.storage.database import (
    DATABASE_FILE,
    check_identity,
    connect,
    create_database,
    preallocate_wal,
    put_records,
    report_row_damage,
    typed_errors,
)
from swarm_consensus.core.storage.entry_rows import EntryRows
from swarm_consensus.core.storage.errors import StorageError, StorageFull
from swarm_consensus.core.storage.folder import FolderLock, make_folder, sync_folder
from swarm_consensus.core.storage.port import RecordsCopy, Recovered, require_contiguous
from swarm_consensus.core.storage.record_rows import RecordRows, read_records
from swarm_consensus.core.storage.rows import (
    COMMITTED_TABLE,
    TAIL_VERSION,
    Row,
    StateRow,
    boot_row,
    committed_row,
    read_boot,
    read_snapshot,
    read_state,
    read_tail,
    snapshot_row,
)
from swarm_consensus.core.storage.set_aside import finish_replacing
from swarm_consensus.core.storage.snapshot_parts import WrittenParts, put_part, with_parts
from swarm_consensus.core.storage.tail import LogTail
from swarm_consensus.core.storage.wal import check_wal

# Rows covered by the snapshot that each write deletes, plus more per added entry: less than a page
# of work, but faster than the log can grow.
SWEEP_ROWS = 64
# The table gets the commit index only once per this many writes, since it adds a page to the sync.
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
        self._committed = 0
        self._committed_kept = 0
        self._committed_age = 0
        self._commit_file = CommitFile(self._path)
        self._tail = LogTail(self._path, swarm, robot)
        self._parts = WrittenParts()
        self._entries = EntryRows(self._path, self._require_connection)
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
                version = check_identity(self._connection, self._path, swarm, robot)
                with report_row_damage(self._path, 'table state'):
                    self._state = read_state(self._rows('state'))
                self._mark = self._read_mark()
                self._records, _ = self._read_records()
                self._swept = self._entries.first_index(self._state)
                if version == TAIL_VERSION:
                    with report_row_damage(self._path, 'table tail'):
                        generation = read_tail(self._rows('tail'))
                    self._committed = self._tail.recover(generation, self._state)
                    self._checkpoint_tail()
                if self._tail.path.exists():
                    # Scan the file now, so that no commit waits for it.
                    self._tail.open()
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
        self._require_connection()
        with self._typed_errors():
            snapshot = self._read_snapshot()
            _, records = self._read_records()
            lost = any(record.key == RECORDS_LOST_KEY for record in records)
            entries = (*self._entries.read(self._state), *self._tail.entries)
            self._committed = max(self._committed, self._read_committed())
            return Recovered(
                incarnation=self._read_boot(),
                hard_state=self._state.hard_state,
                entries=entries,
                snapshot=snapshot,
                records=tuple(record for record in records if record.key != RECORDS_LOST_KEY),
                records_lost=lost,
                committed=self._committed,
            )

    def copy_records(self) -> RecordsCopy:
        """Copy the durable records; see `Storage`."""
        with self._typed_errors():
            rows = self._require_connection().execute('SELECT * FROM record').fetchall()
        checksum = self._state.records

        def checked() -> tuple[Record, ...]:
            with report_row_damage(self._path, 'table record'):
                _, records = read_records(rows, checksum)
            return tuple(record for record in records if record.key != RECORDS_LOST_KEY)

        return checked

    def note_committed(self, index: int, term: int) -> None:
        """Record the commit index; see `Storage`."""
        if index <= self._committed:
            return
        self._committed = index
        try:
            self._commit_file.write(index, term)
        except OSError:
            # A full disk must not stop the commit; the next write reports it.
            with suppress(StorageFull), self._typed_errors():
                raise

    def write_records(self, records: Sequence[Record]) -> None:
        """Write and remove records only; see `Storage`."""
        self.write(_NOTHING, records)

    def write(self, persist: Persist, records: Sequence[Record] = ()) -> None:
        """Make a batch durable; see `Storage`."""
        if (part := persist.snapshot_part) is not None:
            with self._transaction() as connection:
                written = put_part(connection, self._parts, part, self._state.mark_index)
            self._parts = written
            persist = replace(persist, snapshot_part=None)
        if persist == _NOTHING and not records:
            return
        if not records and self._append_to_tail(persist):
            return
        state = self._state
        mark = self._mark
        tail = self._tail
        # Records are independent of the log, so they leave the tail as it is.
        empties_tail = tail.in_use and persist != _NOTHING
        moved = tail.entries if empties_tail else []
        if persist.hard_state is not None:
            state = replace(state, hard_state=persist.hard_state)
        change = self._records.plan(records) if records else None
        if change is not None:
            state = replace(state, records=change.checksum)
        with self._transaction() as connection:
            if empties_tail:
                state = self._entries.put(state, moved)
                tail.invalidate(connection)
            stays = require_contiguous(
                persist, mark, state.last_index, partial(self._entries.term_at, state)
            )
            if change is not None:
                put_records(connection, change)
            if persist.snapshot is not None:
                state = self._put_snapshot(connection, state, persist.snapshot, stays)
                mark = persist.snapshot.mark
            state = self._entries.put(state, persist.entries)
            swept = self._delete_compacted_rows(
                connection, state, len(moved) + len(persist.entries)
            )
            self._committed_age += 1 + len(moved)
            if self._committed_age >= COMMITTED_WRITES:
                self._store_commit_index(connection, state)
            _put_state(connection, state)
        self._state = state
        self._mark = mark
        self._swept = swept
        if empties_tail:
            tail.restart()
        if change is not None:
            self._records.apply(change)

    def close(self) -> None:
        """Release the directory; see `Storage`."""
        try:
            if self._connection is not None:
                # After a failure, the next open finds both in the files beside the database.
                with suppress(StorageError):
                    if self._tail.in_use:
                        self._checkpoint_tail()
                    elif self._committed > self._committed_kept:
                        with self._transaction() as connection:
                            self._store_commit_index(connection, self._state)
                self._connection.close()
        finally:
            self._connection = None
            self._tail.close()
            self._commit_file.close()
            self._lock.release()

    def copy_to(self, folder: Path) -> None:
        """
        Durably copy the database into another directory, where it appears complete or not at all.

        :raises StorageError: the copy failed; this storage is unchanged.
        """
        if self._tail.in_use:
            self._checkpoint_tail()
        make_folder(folder)
        draft = folder / f'{DATABASE_FILE}.new'
        with typed_errors(draft):
            with closing(sqlite3.connect(draft)) as copy:
                copy.execute('PRAGMA synchronous = FULL')
                self._require_connection().backup(copy)
            draft.rename(folder / DATABASE_FILE)
            sync_folder(folder)

    # -- the tail -----------------------------------------------------------------------------

    def _append_to_tail(self, persist: Persist) -> bool:
        """Make a batch durable in the journal if it only appends entries; return whether it did."""
        tail = self._tail
        entries = persist.entries
        if persist.hard_state is not None or persist.snapshot is not None:
            return False
        last_index = self._state.last_index + len(tail.entries)
        if any(entry.index != index for index, entry in enumerate(entries, last_index + 1)):
            return False
        self._require_connection()
        try:
            if not tail.in_use:
                with self._transaction() as connection:
                    tail.begin(connection)
                tail.in_use = True
            with self._typed_errors():
                return tail.append(entries, self._state, self._committed)
        except StorageFull:
            # The database may still have room.
            return False

    def _checkpoint_tail(self) -> None:
        """Move the journal's entries into the database."""
        with self._transaction() as connection:
            state = self._entries.put(self._state, self._tail.entries)
            _put_state(connection, state)
            self._store_commit_index(connection, state)
            self._tail.end(connection)
        self._state = state
        self._tail.in_use = False
        self._tail.restart()

    # -- reading ------------------------------------------------------------------------------

    def _rows(self, table: str) -> list[Row]:
        """Return the rows of a single-row table, without `id`."""
        return [row[1:] for row in self._require_connection().execute(f'SELECT * FROM {table}')]

    def _read_boot(self) -> int:
        with report_row_damage(self._path, 'table boot'):
            return read_boot(self._rows('boot'))

    def _read_snapshot(self) -> Snapshot | None:
        with report_row_damage(self._path, 'the snapshot'):
            stored = read_snapshot(self._rows('snapshot'), self._state)
            return None if stored is None else with_parts(self._require_connection(), stored)

    def _read_mark(self) -> SnapshotMark | None:
        snapshot = self._read_snapshot()
        return None if snapshot is None else snapshot.mark

    def _read_records(self) -> tuple[RecordRows, list[Record]]:
        """Return the slot table and all records, sorted by key."""
        rows = self._require_connection().execute('SELECT * FROM record').fetchall()
        with report_row_damage(self._path, 'table record'):
            return read_records(rows, self._state.records)

    def _read_committed(self) -> int:
        """Return the stored commit index, or 0 if it is missing or does not match this log."""
        rows = self._commit_file.rows()
        if (
            self._require_connection()
            .execute("SELECT 1 FROM sqlite_schema WHERE name = 'committed'")
            .fetchone()
        ):
            rows += self._rows('committed')
        found = 0
        for index, term, checksum in rows:
            if isinstance(index, int) and isinstance(term, int) and index >= 0 and term >= 0:
                intact = committed_row(index, term) == (index, term, checksum)
                if intact and (index <= self._state.mark_index or self._term_of(index) == term):
                    found = max(found, index)
        return found

    def _term_of(self, index: int) -> int | None:
        """Return the term of an entry in the tail or the database, if there is one."""
        tail = self._tail.entries
        place = index - self._state.last_index - 1
        return (
            tail[place].term
            if 0 <= place < len(tail)
            else self._entries.term_at(self._state, index)
        )

    # -- writing ------------------------------------------------------------------------------

    def _put_snapshot(
        self, connection: sqlite3.Connection, state: StateRow, snapshot: Snapshot, stays: bool
    ) -> StateRow:
        row = snapshot_row(self._parts.stored_form(snapshot))
        checksum = row[-1]
        assert isinstance(checksum, int)
        # Delete first, so that the new snapshot can reuse the old one's pages.
        connection.execute('DELETE FROM snapshot')
        connection.execute('INSERT INTO snapshot VALUES (0, ?, ?, ?, ?, ?)', row)
        index = snapshot.mark.index
        if stays:
            chain = self._entries.chain_at(state, index)
            return replace(state, mark_index=index, mark_chain=chain, snapshot=checksum)
        # SQLite runs a DELETE without a condition quickly, however long the log is.
        connection.execute('DELETE FROM entry')
        return replace(
            state, mark_index=index, mark_chain=checksum, last_index=index, chain=checksum,
            snapshot=checksum,
        )  # fmt: skip

    def _store_commit_index(self, connection: sqlite3.Connection, state: StateRow) -> None:
        self._committed_age = 0
        index = min(self._committed, state.last_index)
        if index <= max(self._committed_kept, state.mark_index):
            return
        term = self._entries.term_at(state, index)
        assert term is not None
        connection.execute('REPLACE INTO committed VALUES (0, ?, ?, ?)', committed_row(index, term))
        self._committed_kept = index

    def _delete_compacted_rows(
        self, connection: sqlite3.Connection, state: StateRow, added: int
    ) -> int:
        """Delete some rows covered by the snapshot; return the first index that may remain."""
        if self._swept > state.mark_index:
            return self._swept
        end = min(state.mark_index + 1, self._swept + SWEEP_ROWS + 2 * added)
        connection.execute('DELETE FROM entry WHERE idx < ?', (end,))
        return end

    def _require_connection(self) -> sqlite3.Connection:
        if self._failed:
            raise StorageError(self._path, f'an earlier write failed ({self._failed}); restart')
        if self._connection is None:
            raise StorageError(self._path, 'this storage is closed')
        return self._connection

    @contextmanager
    def _transaction(self) -> Iterator[sqlite3.Connection]:
        """Commit the block durably, or roll it back on failure."""
        connection = self._require_connection()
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


def _put_state(connection: sqlite3.Connection, state: StateRow) -> None:
    connection.execute(
        'UPDATE state SET term = ?, vote = ?, lost = ?, mark_index = ?, mark_chain = ?, '
        'last_index = ?, chain = ?, snapshot = ?, records = ?, checksum = ?',
        state.row(),
    )
