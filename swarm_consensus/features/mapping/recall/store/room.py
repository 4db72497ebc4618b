"""Keeps the database of the memories within its budget on the disk."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
import sqlite3

from swarm_consensus.core.storage.budget import DataKind, RobotDisk

# SQLite's own log is written back at this size, and cut to it after a larger transaction.
_WAL_BYTES_MAX = 4 << 20
# The parts of the budget for that log, and for the automatic memories. Notes can use the rest.
_WAL_SHARE = 8
_AUTOMATIC_SHARE = 2


class MemoryRoom:
    """The budget of an open database, without its journal of fixed size; it may raise OSError."""

    def __init__(self, connection: sqlite3.Connection, path: Path, disk: RobotDisk) -> None:
        self._connection = connection
        self._path = path
        self._budget = disk.budget(DataKind.MEMORIES, path.parent, path.name, f'{path.name}-wal')
        (self._page_bytes,) = connection.execute('PRAGMA page_size').fetchone()

    def fit(self) -> int | None:
        """
        Adapt SQLite's log to the budget, and return the bytes that automatic memories may have.

        :returns: None beyond the budget, so that a disk which another program fills costs none.
        """
        used_bytes, bytes_max = self._budget.measure()
        wal_bytes = max(self._page_bytes, min(_WAL_BYTES_MAX, bytes_max // _WAL_SHARE))
        self._connection.execute(f'PRAGMA journal_size_limit = {wal_bytes}')
        self._connection.execute(f'PRAGMA wal_autocheckpoint = {wal_bytes // self._page_bytes}')
        return bytes_max // _AUTOMATIC_SHARE if used_bytes <= bytes_max else None

    @contextmanager
    def growing(self) -> Iterator[None]:
        """Raise NoRoomError if a block of a transaction adds pages that exceed the budget."""
        before_bytes = self._size_bytes()
        yield
        if (size_bytes := self._size_bytes()) > before_bytes:
            # A database in memory has no file.
            stored_bytes = self._path.stat().st_size if self._path.exists() else 0
            self._budget.require(size_bytes - stored_bytes)

    def _size_bytes(self) -> int:
        (pages,) = self._connection.execute('PRAGMA page_count').fetchone()
        return int(pages * self._page_bytes)
