"""Tests of snapshots that are written in parts."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path
import sqlite3

import pytest

from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Membership, Snapshot, SnapshotMark, SnapshotPart
from swarm_consensus.core.storage.database import DATABASE_FILE
from swarm_consensus.core.storage.errors import StorageDamaged
from swarm_consensus.core.storage.sqlite import SqliteStorage


def opened(folder: Path) -> closing[SqliteStorage]:
    return closing(SqliteStorage(folder, swarm='team', robot='r1'))


def write_parts(
    storage: SqliteStorage, index: int, offsets: tuple[int, ...] = (0, 100, 200)
) -> Snapshot:
    data = bytes(range(index, index + 240))
    for offset in offsets:
        storage.write(Persist(snapshot_part=SnapshotPart(index, offset, data[offset:][:100])))
    return Snapshot(SnapshotMark(index, 1, Membership(('r1',))), data)


def sql(folder: Path, statement: str) -> list[tuple[int]]:
    with closing(sqlite3.connect(folder / DATABASE_FILE, isolation_level=None)) as connection:
        return connection.execute(statement).fetchall()


def test_unfinished_snapshot_leaves_the_last_one_and_old_parts_are_deleted(tmp_path: Path) -> None:
    with opened(tmp_path) as storage:
        for index in (1, 2, 3):
            last = write_parts(storage, index)
            storage.write(Persist(snapshot=last))
        write_parts(storage, 4, (0, 100))
    with opened(tmp_path) as storage:
        assert storage.load().snapshot == last
        last = write_parts(storage, 4)
        storage.write(Persist(snapshot=last))
        assert storage.load().snapshot == last
    assert sql(tmp_path, 'SELECT count(*) FROM snapshot_part') == [(6,)]
    assert sql(tmp_path, 'SELECT length(data) < 100 FROM snapshot') == [(1,)]


def test_snapshot_with_a_gap_in_its_parts_is_written_whole(tmp_path: Path) -> None:
    with opened(tmp_path) as storage:
        snapshot = write_parts(storage, 1, (0, 200))
        storage.write(Persist(snapshot=snapshot))
        assert storage.load().snapshot == snapshot


@pytest.mark.parametrize(
    'damage', ['DELETE FROM snapshot_part', 'UPDATE snapshot_part SET data = zeroblob(100)']
)
def test_damaged_part_is_detected(tmp_path: Path, damage: str) -> None:
    with opened(tmp_path) as storage:
        storage.write(Persist(snapshot=write_parts(storage, 1)))
    sql(tmp_path, f'{damage} WHERE start = 100')
    with pytest.raises(StorageDamaged, match='a part of the snapshot'):
        opened(tmp_path)
