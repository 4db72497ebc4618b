"""Memory files of earlier releases open whole, and end with the schema of a new file."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path
import sqlite3

import pytest
from swarm_testing.recall_driver import memory

from swarm_consensus.features.mapping.recall.protocol.messages import Query
from swarm_consensus.features.mapping.recall.protocol.words import indexed_text
from swarm_consensus.features.mapping.recall.store import migrations
from swarm_consensus.features.mapping.recall.store.database import MemoryStore
from swarm_consensus.features.mapping.recall.store.errors import MemoryStoreError

NOTES = {2: 'the TV is on', 3: '地上有油', 5: 'red box'}
SCHEMA_OF_0_2 = """
PRAGMA journal_mode = WAL;
CREATE TABLE memories (
    number INTEGER PRIMARY KEY AUTOINCREMENT, kind TEXT, text TEXT, time_ns INTEGER, x REAL, y REAL,
    about TEXT, event TEXT, vector BLOB);
CREATE UNIQUE INDEX events ON memories (event) WHERE event != '';
CREATE VIRTUAL TABLE words USING fts5 (
    text, content = 'memories', content_rowid = 'number', tokenize = 'porter unicode61');
CREATE TABLE model (name TEXT);
PRAGMA user_version = 1;
"""
ADDED_UP_TO_0_6 = """
CREATE TABLE details (
    number INTEGER PRIMARY KEY, confidence REAL, gone INTEGER, relations TEXT, picture BLOB);
CREATE VIRTUAL TABLE terms USING fts5 (text, tokenize = 'porter ascii');
"""


def write_old_file(path: Path, terms: dict[int, str] | None) -> None:
    with closing(sqlite3.connect(path, isolation_level=None)) as connection:
        connection.executescript(SCHEMA_OF_0_2)
        connection.executemany(
            "INSERT INTO memories VALUES (?, 'note', ?, 0, NULL, NULL, '', '', NULL)", NOTES.items()
        )
        connection.executemany('INSERT INTO words (rowid, text) VALUES (?, ?)', NOTES.items())
        if terms is not None:
            connection.executescript(ADDED_UP_TO_0_6)
            rows = [(number, indexed_text(text)) for number, text in terms.items()]
            connection.executemany('INSERT INTO terms (rowid, text) VALUES (?, ?)', rows)


def opened(path: Path, count_max: int = 100) -> closing[MemoryStore]:
    return closing(MemoryStore(path, {}, None, '', count_max))


def found(store: MemoryStore, *words: str) -> list[list[int]]:
    return [[each.number for each in store.search(Query(word), '', 0)] for word in words]


def schema(path: Path) -> tuple[int, set[str]]:
    with closing(sqlite3.connect(path)) as connection:
        names = {name for (name,) in connection.execute('SELECT name FROM sqlite_master')}
        return connection.execute('PRAGMA user_version').fetchone()[0], names


@pytest.mark.parametrize(
    'terms',
    [None, NOTES, {1: 'forgotten', 2: NOTES[2]}],
    ids=['release 0.2', 'release 0.6', 'changed by 0.2 after a downgrade'],
)
def test_old_file_keeps_its_memories_and_loses_the_second_index(tmp_path, terms) -> None:
    path = tmp_path / 'old.db'
    write_old_file(path, terms)
    with opened(path) as store:
        assert {key: each.text for key, each in store.read(NOTES, '', 0).items()} == NOTES
        assert found(store, 'TV', '油', 'boxes', 'forgotten') == [[2], [3], [5], []]
        assert store.add([memory('new PC')]) == [6]
    with opened(path, count_max=3) as store, opened(tmp_path / 'new.db'):
        assert store.forget(0) == 0
        store.add([memory('newer PC')])
        assert store.forget(0) == 2
        assert found(store, 'TV', 'PC') == [[], [7, 6]]
    assert schema(path) == schema(tmp_path / 'new.db')
    assert 'words' not in schema(path)[1]


def test_old_notes_of_an_automatic_kind_stay_notes(tmp_path) -> None:
    path = tmp_path / 'old.db'
    write_old_file(path, None)
    with closing(sqlite3.connect(path)) as connection, connection:
        connection.execute("UPDATE memories SET kind = 'task'")
        connection.execute("UPDATE memories SET about = 'a', event = 'request/1' WHERE number = 3")
        connection.execute("UPDATE memories SET about = 'a', event = 'task/a/1' WHERE number = 5")
    with opened(path, count_max=1) as store:
        store.add([memory('done', 'b', kind='task')])
        assert store.forget(0) == 1
        assert found(store, 'TV', '油', 'box') == [[2], [3], []]


def test_interrupted_migration_changes_nothing_and_is_repeated(tmp_path, monkeypatch) -> None:
    def interrupted(text: str) -> str:
        if text == NOTES[3]:
            raise KeyboardInterrupt
        return indexed_text(text)

    path = tmp_path / 'old.db'
    write_old_file(path, None)
    before = schema(path)
    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(migrations, 'indexed_text', interrupted)
        opened(path)
    assert schema(path) == before
    with opened(path) as store:
        assert found(store, 'TV', '油') == [[2], [3]]


def test_file_of_a_newer_release_is_refused_unchanged(tmp_path) -> None:
    path = tmp_path / 'newer.db'
    with closing(sqlite3.connect(path)) as connection:
        connection.execute(f'PRAGMA user_version = {migrations.SCHEMA_VERSION + 1}')
    content = path.read_bytes()
    with pytest.raises(MemoryStoreError, match='newer version'):
        opened(path)
    assert path.read_bytes() == content
