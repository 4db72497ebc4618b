"""Tests of the journal, and of the log entries and commit index that are beside the database."""

from __future__ import annotations

from contextlib import closing
import os
from pathlib import Path
import random
import shutil

import pytest

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import (
    Entry,
    EntryKind,
    HardState,
    Membership,
    Snapshot,
    SnapshotMark,
)
from swarm_consensus.core.storage import tail
from swarm_consensus.core.storage.errors import StorageDamaged
from swarm_consensus.core.storage.journal import BLOCK_BYTES, Journal, read_journal
from swarm_consensus.core.storage.memory import MemoryStorage
from swarm_consensus.core.storage.port import Recovered
from swarm_consensus.core.storage.recovery import SqlitePlace, open_recovering
from swarm_consensus.core.storage.sqlite import SqliteStorage

TAIL = 'log.sqlite-tail'


def started(folder: Path) -> SqliteStorage:
    storage = SqliteStorage(folder, swarm='team', robot='r1')
    storage.boot(0)
    return storage


def append(storage: SqliteStorage, indexes: range, term: int = 1) -> None:
    for index in indexes:
        storage.write(Persist(entries=(Entry(index, term, EntryKind.COMMAND, b'%d' % index),)))


def killed(folder: Path) -> Path:
    """Return a copy of an open storage, which is what a killed process leaves."""
    copy = folder.with_name('killed')
    shutil.rmtree(copy, ignore_errors=True)
    return shutil.copytree(folder, copy)


def loaded(folder: Path) -> Recovered:
    with closing(SqliteStorage(folder, swarm='team', robot='r1')) as storage:
        return storage.load()


def overwrite(path: Path, at: int, data: bytes) -> None:
    with path.open('r+b') as file:
        file.seek(at)
        file.write(data)


def test_a_power_failure_during_an_append_keeps_all_earlier_records(tmp_path: Path) -> None:
    """Each sector of the last write is old or new, over records of earlier generations."""
    rng, path, torn = random.Random(5), tmp_path / 'journal', tmp_path / 'torn'
    records: list[bytes] = []
    with closing(Journal(path, 8)) as journal:
        for step in range(100):
            before, record = path.read_bytes(), rng.randbytes(rng.choice([1, 4072, 4073, 9000]))
            if not journal.append(record):
                journal.restart()
                records = []
                continue
            after = path.read_bytes()
            sectors = range(0, len(after), 512)
            sources = rng.choices([before, after], [1, 9], k=len(sectors))
            torn.write_bytes(
                b''.join(x[at : at + 512] for x, at in zip(sources, sectors, strict=True))
            )
            found = read_journal(torn)
            if records or found.generation == journal.generation:
                assert found.damaged_at is None, step
                assert list(found.records) in (records, [*records, record]), step
            records.append(record)
            assert list(read_journal(path).records) == records, step


def test_append_syncs_one_block_and_does_not_touch_database(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with closing(started(tmp_path)) as storage:
        append(storage, range(1, 2))
        before = {path.name: path.read_bytes() for path in tmp_path.iterdir()}
        synced: list[bytes] = []
        monkeypatch.setattr(
            os, 'fdatasync', lambda _: synced.append((tmp_path / TAIL).read_bytes())
        )
        append(storage, range(2, 3))
        after = {path.name: path.read_bytes() for path in tmp_path.iterdir()}
    old, new = before.pop(TAIL), after.pop(TAIL)
    assert before == after and synced == [new] and old != new
    assert old[:BLOCK_BYTES] + old[2 * BLOCK_BYTES :] == new[:BLOCK_BYTES] + new[2 * BLOCK_BYTES :]


@pytest.mark.slow
def test_random_writes_and_kills_match_reference_storage(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tail, 'ENTRIES_MAX', 8)
    rng, twin, folder = random.Random(2), MemoryStorage(), tmp_path / 'r'
    storage = started(folder)
    log: list[Entry] = []
    mark = 0
    for term in range(1, 150):
        first = max(mark + 1, len(log) + 1 - rng.choice([0] * 9 + [1, 3]))
        log[first - 1 :] = entries = [
            Entry(index, term, EntryKind.COMMAND, rng.randbytes(rng.choice([0, 90, 90, 6000])))
            for index in range(first, first + rng.choice([1, 1, 1, 4]))
        ]
        snapshot = None
        if first - 1 > mark and rng.random() < 0.05:
            mark = rng.randint(mark + 1, first - 1)
            snapshot = Snapshot(SnapshotMark(mark, log[mark - 1].term, Membership(('r1',))), b's')
        persist = Persist(
            HardState(term) if rng.random() < 0.05 else None, tuple(entries), snapshot
        )
        records = [Record('term', b'%d' % term)] if rng.random() < 0.2 else []
        for each in (storage, twin):
            each.write(persist)
            each.write_records(records)
        found = storage.load()
        if rng.random() < 0.1:
            copy = killed(folder)
            storage.close()
            assert loaded(folder) == found, term
            shutil.rmtree(folder)
            storage = started(copy.rename(folder))
            found = storage.load()
        assert (found.restored, found.records) == (twin.load().restored, twin.load().records), term
    storage.close()


def test_damaged_journal_is_reported_and_torn_last_write_is_discarded(tmp_path: Path) -> None:
    folder = tmp_path / 'r'
    with closing(started(folder)) as storage:
        append(storage, range(1, 6))
        copy = killed(folder)
        overwrite(copy / TAIL, 4 * BLOCK_BYTES + 50, b'torn')
        assert len(loaded(copy).entries) == 4
        for block in (0, 3):
            overwrite(killed(folder) / TAIL, block * BLOCK_BYTES + 50, b'rot')
            for _ in range(2):
                with pytest.raises(StorageDamaged, match=f'{TAIL}.*offset {block * BLOCK_BYTES}'):
                    loaded(copy)
        opened = open_recovering(SqlitePlace(copy, 'team', 'r1'), robot='r1', now_ms=0)
        opened.storage.close()
        assert opened.restored.hard_state.lost and list(copy.glob(f'damaged-*/{TAIL}'))
        (killed(folder) / TAIL).unlink()
        with pytest.raises(StorageDamaged, match='truncated or missing'):
            loaded(copy)


def test_a_database_that_lost_its_last_transaction_is_damaged(tmp_path: Path) -> None:
    with closing(started(tmp_path / 'r')) as storage:
        append(storage, range(1, 3))
        older = killed(tmp_path / 'r')
        storage.write(Persist(HardState(2, 'r2')))
        append(storage, range(3, 4))
        shutil.copy(tmp_path / 'r' / TAIL, older)
    with pytest.raises(StorageDamaged, match='newer than the database'):
        loaded(older)


def test_storage_copy_includes_journal_entries(tmp_path: Path) -> None:
    with closing(started(tmp_path / 'r')) as storage:
        append(storage, range(1, 4))
        storage.copy_to(tmp_path / 'copy')
        append(storage, range(4, 5))
        assert len(loaded(killed(tmp_path / 'r')).entries) == 4
    assert len(loaded(tmp_path / 'copy').entries) == 3


def test_the_commit_index_survives_a_kill(tmp_path: Path) -> None:
    folder = tmp_path / 'r'
    with closing(started(folder)) as storage:
        append(storage, range(1, 4))
        storage.note_committed(2, 1)
        assert loaded(killed(folder)).committed == 2
    # The file says nothing about a log that has another entry there.
    with closing(started(tmp_path / 'other')) as other:
        append(other, range(1, 4), term=2)
    shutil.copy(folder / 'log.sqlite-committed', tmp_path / 'other')
    assert loaded(tmp_path / 'other').committed == 0
