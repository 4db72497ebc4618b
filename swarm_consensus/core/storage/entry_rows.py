"""The table of log entries, whose checksum chain is verified on every read."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
import sqlite3
import struct
from typing import Any

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.raft.entry import Entry, EntryKind
from swarm_consensus.core.storage.errors import StorageDamaged
from swarm_consensus.core.storage.rows import StateRow, chain_checksum


class EntryRows:
    """Reads and writes the entries within the bounds that a `StateRow` gives."""

    def __init__(self, path: Path, connection: Callable[[], sqlite3.Connection]) -> None:
        self._path = path
        self._connection = connection

    def first_index(self, state: StateRow) -> int:
        """Return the index of the first row, which the snapshot may cover."""
        (first,) = self._connection().execute('SELECT min(idx) FROM entry').fetchone()
        # A non-integer index is detected later, when the log is read.
        return first if isinstance(first, int) else state.mark_index + 1

    def read(self, state: StateRow) -> Iterator[Entry]:
        """Yield the verified entries after the snapshot."""
        expected = state.mark_index + 1
        chain = state.mark_chain
        for index, term, kind, data, stored in self._connection().execute(
            'SELECT idx, term, kind, data, chain FROM entry WHERE idx > ? ORDER BY idx',
            (state.mark_index,),
        ):
            if index != expected:
                raise StorageDamaged(self._path, f'log entry {expected}', 'the entry is missing')
            entry, chain = self._verify_row(
                chain, index, term=term, kind=kind, data=data, stored=stored
            )
            yield entry
            expected += 1
        if expected - 1 != state.last_index or chain != state.chain:
            raise StorageDamaged(
                self._path,
                f'log entry {expected}',
                f'the log ends before this entry, but was written up to entry {state.last_index}',
            )

    def term_at(self, state: StateRow, index: int) -> int | None:
        """Return the term of a stored entry, verified because truncation depends on it."""
        if not state.mark_index < index <= state.last_index:
            return None
        row = self._row('idx, term, kind, data, chain', index)
        entry, _ = self._verify_row(self.chain_at(state, index - 1), *row)
        return entry.term

    def chain_at(self, state: StateRow, index: int) -> int:
        """Return the chain at a stored entry, or at the mark of the snapshot."""
        if index == state.mark_index:
            return state.mark_chain
        if index == state.last_index:
            return state.chain
        chain: int = self._row('chain', index)[0]
        return chain

    def _verify_row(
        self, before: int, index: int, term: int, kind: int, data: bytes, stored: int
    ) -> tuple[Entry, int]:
        """Verify a row against the previous chain value; return its entry and chain value."""
        try:
            entry = Entry(index, term, EntryKind(kind), data)
            chain = chain_checksum(before, entry)
        except (ValueError, struct.error, TypeError) as error:
            raise StorageDamaged(self._path, f'log entry {index}', str(error)) from error
        if chain != stored:
            raise StorageDamaged(
                self._path, f'log entry {index}', 'the checksum does not match its content'
            )
        return entry, chain

    def put(self, state: StateRow, entries: Sequence[Entry]) -> StateRow:
        """Replace the log from the first of these entries on, within the caller's transaction."""
        if not entries:
            return state
        connection = self._connection()
        first_index = entries[0].index
        chain = self.chain_at(state, first_index - 1)
        if first_index <= state.last_index:
            connection.execute('DELETE FROM entry WHERE idx >= ?', (first_index,))
        rows = []
        for entry in entries:
            chain = chain_checksum(chain, entry)
            rows.append((entry.index, entry.term, int(entry.kind), entry.data, chain))
        connection.executemany('INSERT INTO entry VALUES (?, ?, ?, ?, ?)', rows)
        return replace(state, last_index=entries[-1].index, chain=chain)

    def _row(self, columns: str, index: int) -> Any:
        query = f'SELECT {columns} FROM entry WHERE idx = ?'
        row = self._connection().execute(query, (index,)).fetchone()
        if row is None:
            raise StorageDamaged(self._path, f'log entry {index}', 'the entry is missing')
        return row
