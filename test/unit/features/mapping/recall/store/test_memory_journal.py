"""Tests that memories in the journal are found, and survive kills, failed writes and backups."""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace
import errno
import os
from pathlib import Path
import shutil

import pytest

from swarm_consensus.features.admin.backup.files import capture_files, content_of
from swarm_consensus.features.mapping.recall.protocol.messages import Memory, Query, Relation
from swarm_consensus.features.mapping.recall.store import journal
from swarm_consensus.features.mapping.recall.store.database import MemoryStore
from swarm_consensus.features.mapping.recall.store.errors import MemoryStoreError
from swarm_consensus.features.mapping.recall.store.worker import FILE


def opened(folder: Path) -> MemoryStore:
    folder.mkdir(exist_ok=True)
    return MemoryStore(folder / FILE, {}, None, '', 1000)


def memory(number: int) -> Memory:
    plain = Memory(number, 'note', f'crate w{number}', number, (1.5, 2.0), 'crate', f'e{number}')
    # A picture of this size does not fit into the journal.
    picture = bytes(20_000 if number == 7 else 100)
    detailed = replace(plain, confidence=0.5, relations=(Relation('near', 'r2'),), picture=picture)
    return detailed if number % 2 else plain


def assert_holds(store: MemoryStore, count: int) -> None:
    numbers = range(1, count + 1)
    assert len(store) == count
    assert store.read(numbers, '', 0, pictures=True) == {each: memory(each) for each in numbers}
    assert len(store.search(Query(text=f'w{count}'), '', 0)) == 1


def test_each_added_memory_survives_a_kill(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(journal, '_BLOCKS', 4)
    with closing(opened(tmp_path / 'r')) as store:
        for number in range(1, 13):
            assert store.add([memory(1), memory(number)], journal=True) == [1, number]
            assert_holds(store, number)
            with closing(opened(shutil.copytree(tmp_path / 'r', tmp_path / f'{number}'))) as copy:
                assert_holds(copy, number)
    assert os.listdir(tmp_path / 'r') == [FILE]
    with closing(opened(tmp_path / 'r')) as store:
        assert_holds(store, 12)


def test_a_damaged_journal_is_reported_and_keeps_the_other_memories(tmp_path: Path) -> None:
    with closing(opened(tmp_path / 'r')) as store:
        for number in (1, 2, 3):
            store.add([memory(number)], journal=True)
        assert not store.damage
        shutil.copytree(tmp_path / 'r', tmp_path / 'copy')
    with (tmp_path / 'copy' / f'{FILE}{journal.SUFFIX}').open('r+b') as file:
        file.seek(4096 + 100)
        file.write(b'damage')
    with closing(opened(tmp_path / 'copy')) as store:
        assert store.damage.endswith('at offset 4096')
        assert store.read([1, 2, 3], '', 0, True) == {1: memory(1), 2: None, 3: memory(3)}


def test_failed_write_rolls_back_only_its_own_memories(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(_: int) -> None:
        raise OSError(errno.EIO, 'Input/output error')

    with closing(opened(tmp_path)) as store:
        store.add([memory(1), memory(2)], journal=True)
        with monkeypatch.context() as patch, pytest.raises(MemoryStoreError, match='journal'):
            patch.setattr(os, 'fdatasync', fail)
            store.add([memory(9)], journal=True)
        assert_holds(store, 2)
        assert store.add([memory(3)]) == [3]
    with closing(opened(tmp_path)) as store:
        assert_holds(store, 3)


def test_backup_includes_journaled_memories(tmp_path: Path) -> None:
    with closing(opened(tmp_path / 'r')) as store:
        store.add([memory(1)])
        log = (tmp_path / 'r' / f'{FILE}-wal').read_bytes()
        store.add([memory(2)], journal=True)
        assert (tmp_path / 'r' / f'{FILE}-wal').read_bytes() == log
        capture_files(tmp_path / 'r', tmp_path / 'backup')
    assert {content_of(name) for name in os.listdir(tmp_path / 'backup')} == {'memories'}
    with closing(opened(tmp_path / 'backup')) as store:
        assert_holds(store, 2)
