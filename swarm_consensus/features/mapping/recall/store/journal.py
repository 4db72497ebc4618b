"""
The journal of the memories that are in the database's open transaction.

A commit writes about 15 pages of tables and full-text indexes, and a journal record writes one.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import msgspec

from swarm_consensus.core.storage.journal import Journal, read_journal

# SQLite uses '-journal' itself.
SUFFIX = '-pending'
_BLOCKS = 256


class MemoryJournal:
    """
    Rows of memories, in a file that exists only while it is needed. Any call may raise OSError.

    :param database: path of the database.
    :ivar damage: the damage that `left_over` has found; '' if there is none.
    """

    def __init__(self, database: Path) -> None:
        self._path = database.with_name(database.name + SUFFIX)
        self._journal: Journal | None = None
        self.damage = ''

    def left_over(self) -> list[Sequence[Any]]:
        """Return the readable rows that a crash left behind; some may be in the database too."""
        if not self._path.exists():
            return []
        found = read_journal(self._path)
        if found.damaged_at is not None:
            self.damage = f'{self._path} is damaged at offset {found.damaged_at}'
        return [row for record in found.records for row in msgspec.msgpack.decode(record)]

    def append(self, rows: Sequence[Sequence[Any]]) -> bool:
        """Make rows durable; return False if they do not fit."""
        self._journal = self._journal or Journal(self._path, _BLOCKS)
        return self._journal.append(msgspec.msgpack.encode(rows))

    def restart(self) -> None:
        """Discard the rows, which must be committed."""
        if self._journal is not None:
            self._journal.restart()

    def remove(self) -> None:
        """Remove the file, whose rows must be committed."""
        self._path.unlink(missing_ok=True)

    def close(self) -> None:
        """Close the file; safe to call twice."""
        journal, self._journal = self._journal, None
        if journal is not None:
            journal.close()
