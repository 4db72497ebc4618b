"""
The newest entries of the log, which are durable in a journal and not yet in the database.

While the journal is in use, the database has `TAIL_VERSION`, so that a release that would miss
these entries refuses to open it. The table `tail` names the journal's generation. The transaction
that moves the entries into the database also raises that number, so they never count twice.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
import sqlite3
import struct

from swarm_consensus.core.log.raft.entry import Entry, EntryKind
from swarm_consensus.core.storage.database import TAIL_SUFFIX, companion
from swarm_consensus.core.storage.errors import StorageDamaged
from swarm_consensus.core.storage.journal import BLOCK_BYTES, Journal, read_journal
from swarm_consensus.core.storage.rows import (
    COMMITTED_TABLE,
    SCHEMA_VERSION,
    TAIL_TABLE,
    TAIL_VERSION,
    StateRow,
    identity_row,
    tail_row,
)

# This limits the stall of the write that moves the entries to a few milliseconds.
ENTRIES_MAX = 512
# Commit index, index of the first entry, and the checksum chain at the end of the database's log.
_BATCH = struct.Struct('<QQI')
_ENTRY = struct.Struct('<QBI')  # term, kind, size


class LogTail:
    """
    The journal of one database. Any call that uses the disk may raise OSError or sqlite3.Error.

    :param database: path of the database.
    :ivar entries: the entries that follow those in the database.
    :ivar in_use: whether the database has `TAIL_VERSION`; the owner sets it after each commit.
    """

    def __init__(self, database: Path, swarm: str, robot: str) -> None:
        self.path = companion(database, TAIL_SUFFIX)
        self.entries: list[Entry] = []
        self.in_use = False
        self._owner = swarm, robot
        self._journal: Journal | None = None

    def recover(self, generation: int, state: StateRow) -> int:
        """
        Read the entries that a crash left in the journal, and return the commit index in it.

        :param generation: the number in the table `tail`.
        :raises StorageDamaged: synced entries are lost, or the journal belongs to another log.
        """
        if not self.path.exists() or self.path.stat().st_size != ENTRIES_MAX * BLOCK_BYTES:
            raise StorageDamaged(self.path, 'its end', 'the file is truncated or missing')
        found = read_journal(self.path)
        if found.generation > generation:
            raise StorageDamaged(self.path, 'offset 0', 'the file is newer than the database')
        if found.generation < generation:
            return 0
        if found.damaged_at is not None:
            where = f'offset {found.damaged_at}'
            raise StorageDamaged(self.path, where, 'synced entries can no longer be read')
        committed = 0
        entries = list[Entry]()
        for record in found.records:
            committed, index, chain = _BATCH.unpack_from(record)
            if (index, chain) != (state.last_index + len(entries) + 1, state.chain):
                where = f'log entry {index}'
                raise StorageDamaged(self.path, where, 'the entry does not continue the database')
            entries += _entries(record, index)
        self.entries = entries
        return committed

    def open(self) -> Journal:
        """Return the journal; the first call creates or scans the file."""
        if self._journal is None:
            self._journal = Journal(self.path, ENTRIES_MAX)
        return self._journal

    def begin(self, connection: sqlite3.Connection) -> None:
        """Mark the journal as in use, within a transaction."""
        connection.execute(COMMITTED_TABLE)
        connection.execute(TAIL_TABLE)
        connection.execute('REPLACE INTO tail VALUES (0, ?, ?)', tail_row(self.open().generation))
        self._set_version(connection, TAIL_VERSION)

    def end(self, connection: sqlite3.Connection) -> None:
        """Mark the journal as unused, within the transaction that stores its entries."""
        self._set_version(connection, SCHEMA_VERSION)

    def append(self, entries: Sequence[Entry], state: StateRow, committed: int) -> bool:
        """Make entries durable that continue the log; return False if they do not fit."""
        if len(self.entries) + len(entries) > ENTRIES_MAX:
            return False
        parts = [_BATCH.pack(committed, entries[0].index, state.chain)]
        for entry in entries:
            parts += [_ENTRY.pack(entry.term, entry.kind, len(entry.data)), entry.data]
        if not self.open().append(b''.join(parts)):
            return False
        self.entries += entries
        return True

    def invalidate(self, connection: sqlite3.Connection) -> None:
        """Invalidate the journal's records, within the transaction that stores its entries."""
        row = tail_row(self.open().generation + 1)
        connection.execute('UPDATE tail SET generation = ?, checksum = ?', row)

    def restart(self) -> None:
        """Empty the journal, after the transaction of `invalidate` or `end` has committed."""
        self.entries = []
        if self._journal is not None:
            self._journal.restart()

    def close(self) -> None:
        """Close the file; safe to call twice."""
        journal = self._journal
        self._journal = None
        if journal is not None:
            journal.close()

    def _set_version(self, connection: sqlite3.Connection, version: int) -> None:
        connection.execute('DELETE FROM identity')
        row = identity_row(*self._owner, version)
        connection.execute('INSERT INTO identity VALUES (?, ?, ?, ?)', row)
        connection.execute(f'PRAGMA user_version = {version}')


def _entries(record: bytes, first_index: int) -> list[Entry]:
    entries: list[Entry] = []
    at = _BATCH.size
    while at < len(record):
        term, kind, size = _ENTRY.unpack_from(record, at)
        at += _ENTRY.size + size
        index = first_index + len(entries)
        entries.append(Entry(index, term, EntryKind(kind), record[at - size : at]))
    return entries
