"""Tests that a robot with damaged storage restarts without its log and reports it."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

from swarm_consensus.core.base.records import RECORDS_LOST_KEY, Record
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Entry, EntryKind, HardState, Restored
from swarm_consensus.core.storage.database import DATABASE_FILE
from swarm_consensus.core.storage.errors import StorageDamaged, StorageFull
from swarm_consensus.core.storage.memory import DurabilityPoint, MemoryDisk, SimulatedCrash
from swarm_consensus.core.storage.recovery import (
    OnDamage,
    Opened,
    SqlitePlace,
    StorageLocation,
    open_recovering,
)


def start(place: StorageLocation, now_ms: int = 0) -> Opened:
    return open_recovering(place, robot='r1', now_ms=now_ms)


def written(disk: StorageLocation) -> Opened:
    opened = start(disk, 100)
    opened.storage.write(Persist(HardState(3, 'r2'), (Entry(1, 3, EntryKind.NOOP),)))
    opened.storage.close()
    return opened


def test_intact_storage_opens_without_recovery() -> None:
    disk = MemoryDisk()
    assert written(disk).incarnation == 100
    opened = start(disk)
    assert opened.incarnation == 101 and opened.notice == ''
    assert opened.restored == Restored(HardState(3, 'r2'), (Entry(1, 3, EntryKind.NOOP),))


def test_damaged_memory_disk_is_recovered_once_and_stays_marked_lost() -> None:
    disk = MemoryDisk()
    written(disk)
    disk.corrupt_entry(1)
    opened = start(disk)
    assert opened.restored == Restored(HardState(lost=f'r1:{opened.incarnation}'))
    assert opened.incarnation > 100
    assert 'log entry 1' in opened.notice and 'damaged-' in opened.notice
    opened.storage.write(Persist(HardState(5, lost=opened.restored.hard_state.lost)))
    disk.crash()
    again = start(disk)
    assert again.restored.hard_state == HardState(5, lost=opened.restored.hard_state.lost)
    assert 'still waiting' in again.notice and again.incarnation > opened.incarnation
    again.storage.write(Persist(HardState(5)))
    again.storage.close()
    disk.damaged = 'table state'
    assert start(disk).restored.hard_state.lost not in ('', opened.restored.hard_state.lost)
    assert disk.replaced == 2


def test_on_damage_refuse_leaves_storage_untouched() -> None:
    disk = MemoryDisk()
    written(disk)
    disk.corrupt_entry(1)
    for _ in range(2):
        with pytest.raises(StorageDamaged, match='log entry 1.*on_damage'):
            open_recovering(disk, robot='r1', now_ms=0, on_damage=OnDamage.REFUSE)


@pytest.mark.parametrize('point', DurabilityPoint)
def test_crash_during_recovery_leaves_storage_damaged_or_marked_lost(
    point: DurabilityPoint,
) -> None:
    disk = MemoryDisk()
    written(disk)
    disk.corrupt_entry(1)
    passed: list[DurabilityPoint] = []

    def crash_at(at: DurabilityPoint, _: Persist | None) -> bool:
        passed.append(at)
        # The first three points are those of the boot that finds the damage.
        return at is point and len(passed) > 3

    disk.crash_at = crash_at
    with pytest.raises(SimulatedCrash):
        start(disk)
    disk.crash()
    disk.crash_at = None
    assert start(disk).restored.hard_state.lost


def test_recovery_on_full_disk_changes_nothing() -> None:
    disk = MemoryDisk()
    written(disk)
    disk.damaged = 'log entry 1'
    disk.full = True
    with pytest.raises(StorageFull):
        start(disk)
    disk.full = False
    assert start(disk).restored.hard_state.lost


def on_disk(tmp_path: Path) -> SqlitePlace:
    """Return a storage location in which log entry 1 is corrupt."""
    place = SqlitePlace(tmp_path / 'r', 'team', 'r1')
    opened = start(place, 100)
    opened.storage.write(
        Persist(HardState(3, 'r2'), (Entry(1, 3, EntryKind.COMMAND, b'open the gate'),))
    )
    opened.storage.close()
    path = place.folder / DATABASE_FILE
    data = path.read_bytes()
    assert data.count(b'open the gate') == 1
    path.write_bytes(data.replace(b'open the gate', b'open the gape'))
    return place


def test_damaged_directory_is_moved_aside_and_log_is_marked_lost(tmp_path: Path) -> None:
    place = on_disk(tmp_path)
    with pytest.raises(StorageDamaged, match='log entry 1'):
        open_recovering(place, robot='r1', now_ms=0, on_damage=OnDamage.REFUSE)
    opened = start(place)
    aside = place.folder / f'damaged-{opened.incarnation}'
    # The boots that found the damage count too.
    assert opened.incarnation == 103
    assert opened.restored == Restored(HardState(lost='r1:103'))
    assert b'open the gape' in (aside / DATABASE_FILE).read_bytes()
    for said in (str(place.folder / DATABASE_FILE), 'log entry 1', str(aside), '1 in total'):
        assert said in opened.notice
    assert sorted(path.name for path in place.folder.iterdir() if path != aside) == [
        'lock', DATABASE_FILE, f'{DATABASE_FILE}-wal'
    ]  # fmt: skip
    opened.storage.close()
    again = start(place)
    assert again.restored.hard_state.lost == 'r1:103' and again.incarnation == 104
    assert 'still waiting' in again.notice
    again.storage.write(Persist(HardState(9)))
    again.storage.close()
    whole = start(place)
    assert whole.restored == Restored(HardState(9)) and whole.notice == ''
    whole.storage.close()


@pytest.mark.parametrize('last_step', range(4))
def test_crash_while_moving_files_aside_is_recoverable(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, last_step: int
) -> None:
    """Recovery survives a crash before each of its renames."""
    place = on_disk(tmp_path)
    # Add a WAL file, as a crash leaves it, so that there are two files to move.
    (place.folder / f'{DATABASE_FILE}-wal').write_bytes(bytes(8192))
    steps = 0
    rename = Path.rename

    def step(self: Path, target: Path) -> Path:
        nonlocal steps
        if steps == last_step:
            raise SimulatedCrash
        steps += 1
        return rename(self, target)

    monkeypatch.setattr(Path, 'rename', step)
    monkeypatch.setattr(SqlitePlace, 'open', lambda _: pytest.fail('it is not opened here'))
    with pytest.raises(SimulatedCrash):
        place.replace(200, 'r1:200')
    monkeypatch.undo()
    opened = start(place)
    opened.storage.close()
    # After a crash before the first step, the next boot detects the damage again.
    assert opened.restored.hard_state.lost == ('r1:102' if last_step == 0 else 'r1:200')
    assert opened.incarnation == (102 if last_step == 0 else 201)
    (aside,) = place.folder.glob('damaged-*')
    assert b'open the gape' in (aside / DATABASE_FILE).read_bytes()
    assert not list(place.folder.glob('*.lost-*')) and not list(place.folder.glob('*.new*'))


def test_second_recovery_keeps_files_of_first_damage(tmp_path: Path) -> None:
    place = on_disk(tmp_path)
    first = start(place)
    first.storage.close()
    (place.folder / DATABASE_FILE).write_bytes(b'')
    second = start(place)
    second.storage.close()
    # The last incarnation survives only in the directory name of the first recovery.
    assert second.incarnation > first.incarnation
    assert second.restored.hard_state.lost == f'r1:{second.incarnation}'
    assert len(list(place.folder.glob('damaged-*'))) == 2 and '2 in total' in second.notice


def test_unreadable_incarnation_falls_back_to_current_time(tmp_path: Path) -> None:
    place = on_disk(tmp_path)
    (place.folder / DATABASE_FILE).write_bytes(b'')
    opened = start(place, 1_700_000_000_000)
    opened.storage.close()
    assert opened.incarnation == 1_700_000_000_000


def memory_with_a_rotten_record(_: Path) -> StorageLocation:
    disk = MemoryDisk()
    written(disk)
    storage = disk.open()
    storage.write_records([Record('a', b'1'), Record('b', b'1')])
    storage.close()
    disk.corrupt_record('b')
    return disk


def sqlite_with_a_rotten_record(tmp_path: Path) -> StorageLocation:
    place = SqlitePlace(tmp_path / 'r', 'team', 'r1')
    written(place)
    storage = place.open()
    storage.write_records([Record('a', b'1'), Record('b', b'said to all')])
    storage.close()
    path = place.folder / DATABASE_FILE
    data = path.read_bytes()
    assert data.count(b'said to all') == 1
    path.write_bytes(data.replace(b'said to all', b'said to ale'))
    return place


@pytest.mark.parametrize('make', [memory_with_a_rotten_record, sqlite_with_a_rotten_record])
def test_records_lost_flag_persists_until_cleared(
    tmp_path: Path, make: Callable[[Path], StorageLocation]
) -> None:
    place = make(tmp_path)
    with pytest.raises(StorageDamaged, match="table record.*key 'b'"):
        open_recovering(place, robot='r1', now_ms=0, on_damage=OnDamage.REFUSE)
    opened = start(place)
    assert opened.records_lost and opened.records == ()
    assert opened.restored.hard_state.lost and "key 'b'" in opened.notice
    # Rejoining the log does not restore the lost records.
    opened.storage.write(Persist(HardState(9)), [Record('c', b'1')])
    opened.storage.close()
    again = start(place)
    assert again.records_lost and again.records == (Record('c', b'1'),)
    again.storage.write_records([Record(RECORDS_LOST_KEY, None)])
    again.storage.close()
    whole = start(place)
    assert not whole.records_lost and whole.records == (Record('c', b'1'),)
    whole.storage.close()


def test_damaged_log_also_marks_records_lost(tmp_path: Path) -> None:
    for place in (on_disk(tmp_path), MemoryDisk()):
        if isinstance(place, MemoryDisk):
            written(place)
            place.corrupt_entry(1)
        opened = start(place)
        assert opened.records_lost
        opened.storage.close()


@pytest.mark.parametrize('point', DurabilityPoint)
def test_records_lost_flag_survives_crash_during_recovery(point: DurabilityPoint) -> None:
    disk = memory_with_a_rotten_record(Path())
    assert isinstance(disk, MemoryDisk)
    passed: list[DurabilityPoint] = []

    def crash_at(at: DurabilityPoint, _: Persist | None) -> bool:
        passed.append(at)
        # The first three points are those of the boot that finds the damage.
        return at is point and len(passed) > 3

    disk.crash_at = crash_at
    with pytest.raises(SimulatedCrash):
        start(disk)
    disk.crash()
    disk.crash_at = None
    assert start(disk).records_lost


def test_new_storage_reports_no_lost_records(tmp_path: Path) -> None:
    for place in (MemoryDisk(), SqlitePlace(tmp_path / 'r', 'team', 'r1')):
        opened = start(place)
        assert not opened.records_lost and opened.records == ()
        opened.storage.close()
