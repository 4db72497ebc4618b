"""
An in-memory disk for simulation: synced data survives a crash, unsynced data may be lost.

The disk outlives its storages, as a real disk outlives processes: crash it, then open a new
`MemoryStorage` on it. The caller injects faults; nothing here is random.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum
from pathlib import Path

from swarm_consensus.core.base.records import RECORDS_LOST_KEY, Record
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Entry, HardState, Snapshot, SnapshotMark
from swarm_consensus.core.storage.errors import StorageDamaged, StorageError, StorageFull
from swarm_consensus.core.storage.port import RecordsCopy, Recovered, require_contiguous

PLACE = Path('memory')


class SimulatedCrash(BaseException):
    """
    A simulated process death, which error handlers must not catch.

    The code that runs the process catches it and calls `MemoryDisk.crash`.
    """


class DurabilityPoint(Enum):
    """A point in a write at which the process may crash."""

    BEFORE_WRITE = 'before_write'  # nothing is on disk
    MID_WRITE = 'mid_write'  # partly on disk: a torn tail, truncated at the next open
    AFTER_WRITE = 'after_write'  # all of it is (synced, unless the disk lies); nobody was told


@value
class _Boot:
    incarnation: int


@value
class _Fresh:
    incarnation: int
    lost: str
    records: tuple[Record, ...]


@value
class _Batch:
    persist: Persist
    records: tuple[Record, ...]
    committed: int


_Write = _Batch | _Boot | _Fresh
_NOTHING = Persist()


@dataclass(slots=True)
class _Image:
    """One state of the disk; `rotten` holds the corrupted locations."""

    incarnation: int = 0
    hard_state: HardState = HardState()
    snapshot: Snapshot | None = None
    entries: list[Entry] = field(default_factory=list)
    records: dict[str, bytes] = field(default_factory=dict)
    committed: int = 0
    rotten: set[str] = field(default_factory=set)

    @property
    def mark(self) -> SnapshotMark | None:
        return None if self.snapshot is None else self.snapshot.mark

    @property
    def first_index(self) -> int:
        return 1 if self.snapshot is None else self.snapshot.mark.index + 1

    @property
    def last_index(self) -> int:
        return self.first_index - 1 + len(self.entries)

    def term_at(self, index: int) -> int | None:
        if not self.first_index <= index <= self.last_index:
            return None
        return self.entries[index - self.first_index].term

    def apply(self, write: _Write) -> None:
        if isinstance(write, _Boot):
            self.incarnation = write.incarnation
            return
        if isinstance(write, _Fresh):
            self.incarnation = write.incarnation
            self.hard_state = HardState(lost=write.lost)
            self.snapshot = None
            self.entries = []
            self.committed = 0
            self.records = {}
            self.rotten = set()
            self._apply_records(write.records)
            return
        self.committed = max(self.committed, write.committed)
        self._apply_records(write.records)
        self._apply_log(write.persist)

    def _apply_records(self, records: tuple[Record, ...]) -> None:
        for record in records:
            self._forget(_record(record.key))
            if record.data is None:
                self.records.pop(record.key, None)
            else:
                self.records[record.key] = record.data

    def _apply_log(self, write: Persist) -> None:
        if write.hard_state is not None:
            self.hard_state = write.hard_state
        # Every batch rewrites the state row.
        self.rotten.discard(_STATE)
        if write.snapshot is not None:
            stays = require_contiguous(write, self.mark, self.last_index, self.term_at)
            behind = write.snapshot.mark.index + 1
            self._forget(_SNAPSHOT)
            self._forget_entries(self.first_index, behind - 1)
            if stays:
                del self.entries[: behind - self.first_index]
            else:
                self._forget_entries(behind, self.last_index)
                self.entries.clear()
            self.snapshot = write.snapshot
        if write.entries:
            first = write.entries[0].index
            self._forget_entries(first, self.last_index)
            self.entries[first - self.first_index :] = write.entries

    def _forget(self, *places: str) -> None:
        if self.rotten:
            self.rotten.difference_update(places)

    def _forget_entries(self, first: int, last: int) -> None:
        # Usually nothing is corrupted, so avoid building ten thousand entry names per snapshot.
        if self.rotten:
            self.rotten.difference_update(map(_entry, range(first, last + 1)))

    def copy(self) -> _Image:
        return replace(
            self, entries=list(self.entries), records=dict(self.records), rotten=set(self.rotten)
        )


_STATE = 'table state'
_SNAPSHOT = 'snapshot'


def _entry(index: int) -> str:
    return f'log entry {index}'


def _record(key: str) -> str:
    return f'table record, key {key!r}'


@dataclass(frozen=True, slots=True)
class DiskCopy:
    """A point-in-time copy of a `MemoryDisk`."""

    image: _Image


class MemoryDisk:
    """
    A simulated disk that tracks which writes survive a crash.

    Fault injection attributes:

    - `full` rejects every write for lack of space.
    - `lies` lets writes return unsynced, like a disk with a volatile cache, so that a crash loses
      them.
    - `crash_at(point, persist)` is called at each point of each write; returning True raises
      SimulatedCrash. `persist` is None for writes of only records, a boot number or a recovery.
    - `damaged` names a damaged location that every `load` reports, '' for none; see also `rot_*`.

    The counters are `syncs`, `cuts` (torn tails) and `replaced` (recoveries and restored copies).
    """

    def __init__(self) -> None:
        self.full = False
        self.lies = False
        self.crash_at: Callable[[DurabilityPoint, Persist | None], bool] | None = None
        self.damaged = ''
        self.syncs = 0
        self.cuts = 0
        self.replaced = 0
        self._durable = _Image()
        self._current = _Image()
        self._unsynced: list[_Write] = []
        self._torn = False
        self._owner: MemoryStorage | None = None

    @property
    def unsynced(self) -> int:
        """Return how many writes a crash would lose."""
        return len(self._unsynced)

    @property
    def stored_range(self) -> tuple[int, int]:
        """Return the first and last index of the stored log; last < first if it is empty."""
        return self._current.first_index, self._current.last_index

    @property
    def record_keys(self) -> tuple[str, ...]:
        """Return the keys of the records on the disk, sorted."""
        return tuple(sorted(self._current.records))

    def sync(self) -> None:
        """Make every write durable."""
        self.syncs += 1
        for write in self._unsynced:
            self._durable.apply(write)
        self._unsynced.clear()

    def crash(self, keep: int = 0, *, torn: bool = False) -> None:
        """
        Crash the process; the open storage becomes unusable.

        :param keep: number of unsynced writes that survive, oldest first, as the disk may have
            flushed some.
        :param torn: whether the next write survives in part. The next open discards that torn tail
            entirely, since batches are atomic.
        """
        self._torn = self._torn or (torn and keep < len(self._unsynced))
        for write in self._unsynced[:keep]:
            self._durable.apply(write)
        self._unsynced.clear()
        self._current = self._durable.copy()
        self._owner = None

    def copy(self) -> DiskCopy:
        """Return a copy of the durable state, like a backup or a disk image."""
        return DiskCopy(self._durable.copy())

    def restore(self, copy: DiskCopy) -> None:
        """
        Restore the disk from a copy; its robot must be down.

        :raises StorageError: a storage is open on it.
        """
        if self._owner is not None:
            raise StorageError(PLACE, 'a storage is open on this disk')
        self._durable = copy.image.copy()
        self._current = copy.image.copy()
        self._unsynced.clear()
        self._torn = False
        self.replaced += 1

    def corrupt_entry(self, index: int) -> None:
        """
        Corrupt an entry: `load` raises StorageDamaged until it is overwritten or compacted.

        :raises ValueError: there is no such entry on the disk (see `stored_range`).
        """
        first, last = self.stored_range
        if not first <= index <= last:
            raise ValueError(f'entry {index} is not on the disk, which has {first} to {last}')
        self._corrupt(_entry(index))

    def corrupt_snapshot(self) -> None:
        """
        Corrupt the snapshot: `load` raises StorageDamaged until it is replaced.

        :raises ValueError: there is no snapshot.
        """
        if self._current.snapshot is None:
            raise ValueError('there is no snapshot on the disk')
        self._corrupt(_SNAPSHOT)

    def corrupt_record(self, key: str) -> None:
        """
        Corrupt a record: `load` raises StorageDamaged until it is overwritten or removed.

        :raises ValueError: there is no record with that key (see `record_keys`).
        """
        if key not in self._current.records:
            raise ValueError(f'there is no record {key!r} on the disk')
        self._corrupt(_record(key))

    def corrupt_state(self) -> None:
        """Corrupt term and vote: `load` raises StorageDamaged until the next write."""
        self._corrupt(_STATE)

    def _corrupt(self, place: str) -> None:
        for image in (self._durable, self._current):
            image.rotten.add(place)

    # -- the `Place` protocol (recovery.py) --------------------------------------------------------

    def open(self) -> MemoryStorage:
        """
        Open a storage on this disk.

        :raises StorageError: another storage is open on the disk.
        """
        return MemoryStorage(self)

    def salvage_incarnation(self) -> int:
        """Return the last boot number that is still readable."""
        return self._current.incarnation

    def replace(self, incarnation: int, lost: str) -> str:
        """
        Atomically reset the disk for a robot that lost its log; synced even if the disk lies.

        :returns: human-readable location of the damaged state.
        :raises StorageFull: the disk is full; nothing changed.
        """
        self.renew(incarnation, lost, (Record(RECORDS_LOST_KEY, lost.encode()),) if lost else ())
        return str(PLACE / f'damaged-{incarnation}')

    def renew(self, incarnation: int, lost: str, records: Sequence[Record]) -> str:
        """Like `replace`, but the disk then has exactly these records."""
        self._commit(_Fresh(incarnation, lost, tuple(records)))
        self.sync()
        self.damaged = ''
        self.replaced += 1
        return str(PLACE / f'before-recovery-{incarnation}')

    # -- for MemoryStorage ------------------------------------------------------------------------

    def attach(self, storage: MemoryStorage) -> None:
        """
        Attach a storage to the disk and truncate any torn tail.

        :raises StorageError: another storage is open on the disk.
        """
        if self._owner is not None:
            raise StorageError(PLACE, 'another storage is open on this disk')
        self._owner = storage
        self.cuts += self._torn
        self._torn = False

    def detach(self, storage: MemoryStorage, committed: int) -> None:
        """
        Detach a storage if it still owns the disk.

        :param committed: the commit index last reported to the storage.
        """
        if self._owner is storage:
            self._owner = None
            if not self.full:
                for image in (self._durable, self._current):
                    image.committed = max(image.committed, min(committed, image.last_index))

    def current(self, storage: MemoryStorage) -> _Image:
        """
        Return the state that a storage reads and writes: everything written, synced or not.

        :raises StorageError: the storage was closed, or its process has crashed.
        """
        if self._owner is not storage:
            raise StorageError(PLACE, 'this storage is closed')
        return self._current

    def commit(self, write: _Batch | _Boot) -> None:
        """
        Apply a write, and sync it unless the disk lies.

        :raises StorageFull: the disk is full; nothing changed.
        :raises SimulatedCrash: `crash_at` returned True.
        """
        self._commit(write)

    def _commit(self, write: _Write) -> None:
        self._maybe_crash(DurabilityPoint.BEFORE_WRITE, write)
        if self.full:
            raise StorageFull(PLACE, 'no space left; injected by the simulation')
        self._maybe_crash(DurabilityPoint.MID_WRITE, write)
        self._current.apply(write)
        self._unsynced.append(write)
        if not self.lies:
            self.sync()
        self._maybe_crash(DurabilityPoint.AFTER_WRITE, write)

    def _maybe_crash(self, point: DurabilityPoint, write: _Write) -> None:
        if self.crash_at is None:
            return
        persist = write.persist if isinstance(write, _Batch) else _NOTHING
        if self.crash_at(point, None if persist == _NOTHING else persist):
            self._torn = point is DurabilityPoint.MID_WRITE
            self._owner = None
            raise SimulatedCrash(point.value)


class MemoryStorage:
    """
    A `Storage` on a `MemoryDisk`.

    :param disk: an existing disk; None creates a new one.
    """

    def __init__(self, disk: MemoryDisk | None = None) -> None:
        self._disk = disk if disk is not None else MemoryDisk()
        self._disk.attach(self)
        self._committed = 0

    @property
    def last_boot(self) -> int:
        """Return the number of the last boot; see `Storage`."""
        return self._disk.current(self).incarnation

    def boot(self, now_ms: int) -> int:
        """Start a boot; see `Storage`."""
        incarnation = max(self.last_boot + 1, now_ms)
        self._disk.commit(_Boot(incarnation))
        return incarnation

    def load(self) -> Recovered:
        """Return the durable state; see `Storage`."""
        image = self._disk.current(self)
        for place in (self._disk.damaged, *sorted(image.rotten)):
            if place:
                raise StorageDamaged(PLACE, place, 'injected by the simulation')
        records = image.records
        return Recovered(
            incarnation=image.incarnation,
            hard_state=image.hard_state,
            entries=tuple(image.entries),
            snapshot=image.snapshot,
            records=tuple(
                Record(key, records[key]) for key in sorted(records) if key != RECORDS_LOST_KEY
            ),
            records_lost=RECORDS_LOST_KEY in records,
            committed=image.committed,
        )

    def copy_records(self) -> RecordsCopy:
        """Copy the durable records; see `Storage`."""
        records = self.load().records
        return lambda: records

    def write_records(self, records: Sequence[Record]) -> None:
        """Write and remove records only; see `Storage`."""
        self.write(_NOTHING, records)

    def write(self, persist: Persist, records: Sequence[Record] = ()) -> None:
        """Make a batch durable; see `Storage`."""
        image = self._disk.current(self)
        if persist == _NOTHING and not records:
            return
        for record in records:
            # Reject keys that are not valid text, as the on-disk storage does.
            record.key.encode()
        require_contiguous(persist, image.mark, image.last_index, image.term_at)
        self._disk.commit(_Batch(persist, tuple(records), self._committed))

    def note_committed(self, index: int, term: int) -> None:
        """Record the commit index; see `Storage`."""
        self._committed = index

    def close(self) -> None:
        """Release the disk; see `Storage`."""
        self._disk.detach(self, self._committed)
