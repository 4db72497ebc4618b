"""Upkeep of the full-text index `terms`, in which a deletion at first only adds a marker."""

from __future__ import annotations

import sqlite3

_PAGE_BYTES = 4096


class TermMerger:
    """Merges all segments of the index in steps, which removes the deleted terms."""

    def __init__(self) -> None:
        self._pages_left = 0

    def step(self, connection: sqlite3.Connection, size_bytes: int) -> None:
        """Rewrite about this much of the index, in the open transaction."""
        pages = argument = 1 + size_bytes // _PAGE_BYTES
        if self._pages_left <= 0:
            (self._pages_left,) = connection.execute('SELECT count(*) FROM terms_data').fetchone()
            # A negative number starts a merge of all segments, and a positive one continues it.
            argument = -pages
        connection.execute("INSERT INTO terms (terms, rank) VALUES ('merge', ?)", (argument,))
        self._pages_left -= pages
