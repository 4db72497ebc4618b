"""
The schema of the memory file, as numbered steps that run when it is opened.

`PRAGMA user_version` is the number of the last step that the file has. A new file takes all steps.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
import sqlite3

from swarm_consensus.features.mapping.recall.protocol.words import TOKENIZER, indexed_text
from swarm_consensus.features.mapping.recall.store.errors import MemoryStoreError


def _create_tables(connection: sqlite3.Connection) -> None:
    connection.execute(
        'CREATE TABLE IF NOT EXISTS memories (number INTEGER PRIMARY KEY AUTOINCREMENT, kind TEXT, '
        'text TEXT, time_ns INTEGER, x REAL, y REAL, about TEXT, event TEXT, vector BLOB)'
    )
    connection.execute(
        "CREATE UNIQUE INDEX IF NOT EXISTS events ON memories (event) WHERE event != ''"
    )
    connection.execute('CREATE TABLE IF NOT EXISTS model (name TEXT)')


def _add_details(connection: sqlite3.Connection) -> None:
    connection.execute(
        'CREATE TABLE IF NOT EXISTS details (number INTEGER PRIMARY KEY, confidence REAL, '
        'gone INTEGER, relations TEXT, picture BLOB)'
    )


def _fill_terms(connection: sqlite3.Connection) -> None:
    """Create the index `terms`, or update it for the memories that release 0.2 has changed."""
    connection.execute(
        f"CREATE VIRTUAL TABLE IF NOT EXISTS terms USING fts5 (text, tokenize = '{TOKENIZER}')"
    )
    connection.execute('DELETE FROM terms WHERE rowid NOT IN (SELECT number FROM memories)')
    # Numbers only increase, so the missing memories are at the end.
    last = connection.execute('SELECT max(rowid) FROM terms').fetchone()[0] or 0
    missing = connection.execute(
        'SELECT number, text FROM memories WHERE number > ? ORDER BY number', (last,)
    )
    connection.executemany(
        'INSERT INTO terms (rowid, text) VALUES (?, ?)',
        ((number, indexed_text(text)) for number, text in missing),
    )


def _drop_words(connection: sqlite3.Connection) -> None:
    """Drop the second full-text index, which releases up to 0.6 kept."""
    connection.execute('DROP TABLE IF EXISTS words')


def _mark_notes(connection: sqlite3.Connection) -> None:
    """Tell notes from automatic memories, also if a note has one of their kinds."""
    connection.execute('ALTER TABLE memories ADD COLUMN requested INTEGER')
    # The Python client gives each note an event, and an automatic memory always has a subject.
    connection.execute(
        "UPDATE memories SET requested = 1 WHERE kind IN ('decision', 'mission', 'object', 'task') "
        "AND (about = '' OR event LIKE 'request/%')"
    )


# Releases up to 0.6 all wrote version 1, so such a file may have parts of steps 2 and 3 already.
_STEPS: dict[int, Callable[[sqlite3.Connection], None]] = {
    1: _create_tables,
    2: _add_details,
    3: _fill_terms,
    4: _drop_words,
    5: _mark_notes,
}
SCHEMA_VERSION = max(_STEPS)


def migrate(connection: sqlite3.Connection, path: Path) -> None:
    """
    Run the steps that a file lacks, in one transaction; after a failure the file is unchanged.

    :raises MemoryStoreError: a newer release wrote the file.
    """
    (version,) = connection.execute('PRAGMA user_version').fetchone()
    if version > SCHEMA_VERSION:
        raise MemoryStoreError(f'{path}: written by a newer version of this package')
    connection.execute('PRAGMA journal_mode = WAL')
    if version == SCHEMA_VERSION:
        return
    with connection:
        connection.execute('BEGIN IMMEDIATE')
        for number, step in _STEPS.items():
            if number > version:
                step(connection)
        connection.execute(f'PRAGMA user_version = {SCHEMA_VERSION}')
