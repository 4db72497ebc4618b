"""
Opening a robot's storage at boot, with recovery from a damaged log.

A robot with a damaged log may have lost a vote or entries that it acknowledged. It must not vote or
count towards a commit until the swarm has made it a learner (`HardState.lost`). Damaged files are
moved aside, never deleted, and their replacement durably marks the robot as lost from the start; a
crash at any point leaves one or the other. The records are discarded with the log, and the
replacement marks that too.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum
from pathlib import Path
from typing import Protocol

from swarm_consensus.core.base.records import Record, has_generation
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.log.raft.entry import Restored
from swarm_consensus.core.storage.errors import StorageDamaged
from swarm_consensus.core.storage.port import Recovered, Storage
from swarm_consensus.core.storage.set_aside import (
    describe_damaged,
    replace_database,
    salvage_incarnation,
)
from swarm_consensus.core.storage.sqlite import SqliteStorage

_LOST = (
    'This robot does not vote and its copy does not count until the swarm has made it a learner; '
    'it then catches up and may be promoted again. That needs a leader among the other voters, '
    'and there is none if this robot was the only voter or the others are damaged too. In that '
    'case run `swarm recover` on a robot that still has the log or, if losing the committed data '
    'is acceptable, start all robots with empty storage directories'
)


class OnDamage(Enum):
    """The policy for a damaged storage."""

    REFUSE = 'refuse'  # raise StorageDamaged and let the operator decide
    REJOIN = 'rejoin'  # move it aside and rejoin as a robot that lost its log


class StorageLocation(Protocol):
    """The location of one robot's storage: a `SqlitePlace` or a `MemoryDisk`."""

    def open(self) -> Storage:
        """
        Open the storage.

        :raises StorageError: see the implementation.
        """

    def salvage_incarnation(self) -> int:
        """Return the last boot number that is readable despite damage, or 0."""

    def replace(self, incarnation: int, lost: str) -> str:
        """
        Move the storage aside and replace it with an empty one marked as lost.

        This is atomic, and durable on return. The storage must not be open.

        :param incarnation: number of the boot that found the damage; the new storage holds it.
        :param lost: loss token for HardState.lost.
        :returns: human-readable location and total size of the damaged files.
        :raises StorageError: the replacement failed; the old files are preserved.
        """

    def renew(self, incarnation: int, lost: str, records: Sequence[Record]) -> str:
        """Like `replace`, for a new generation: the new storage has exactly these records."""


@value
class SqlitePlace:
    """
    The directory of a robot's `SqliteStorage`.

    :param folder: the directory; created if missing.
    """

    folder: Path
    swarm: str
    robot: str

    def open(self) -> SqliteStorage:
        """Open the storage; see SqliteStorage for the errors."""
        return SqliteStorage(self.folder, swarm=self.swarm, robot=self.robot)

    def salvage_incarnation(self) -> int:
        """Return the last boot number that is readable despite damage, or 0."""
        return salvage_incarnation(self.folder)

    def replace(self, incarnation: int, lost: str) -> str:
        """Move the current files into `damaged-<incarnation>`; see `StorageLocation`."""
        aside = replace_database(
            self.folder, swarm=self.swarm, robot=self.robot, incarnation=incarnation, lost=lost
        )
        return f'{aside} ({describe_damaged(self.folder)})'

    def renew(self, incarnation: int, lost: str, records: Sequence[Record]) -> str:
        """Move the current files into `before-recovery-<incarnation>`; see `StorageLocation`."""
        aside = replace_database(
            self.folder,
            swarm=self.swarm,
            robot=self.robot,
            incarnation=incarnation,
            lost=lost,
            records=records,
        )
        return str(aside)


@value
class Opened:
    """
    A storage that is ready for a runtime, which closes it.

    :param storage: the open storage.
    :param incarnation: number of this boot.
    :param restored: the state to restore Raft from.
    :param notice: message for the operator if the log was lost, now or earlier; otherwise ''.
    :param records: agreement records, sorted by key.
    :param records_lost: whether records were lost, now or earlier; see `Recovered`.
    :param before: number of the previous boot according to the storage; 0 if there was none.
    """

    storage: Storage
    incarnation: int
    restored: Restored
    notice: str = ''
    records: tuple[Record, ...] = ()
    records_lost: bool = False
    before: int = 0

    def with_records(self, records: Sequence[Record]) -> Opened:
        """Write records to the storage, and return this boot with them."""
        if not records:
            return self
        self.storage.write_records(records)
        by_key = {each.key: each for each in (*self.records, *records)}
        return replace(self, records=tuple(by_key[key] for key in sorted(by_key)))


def open_recovering(
    place: StorageLocation,
    *,
    robot: str,
    now_ms: int,
    on_damage: OnDamage = OnDamage.REJOIN,
    forgot: str = '',
) -> Opened:
    """
    Open a robot's storage and start a boot.

    :param robot: robot name, used in the loss token.
    :param now_ms: wall-clock time in milliseconds since 1970; see `Storage.boot`.
    :param forgot: evidence that the storage was rolled back to an older copy, which counts as
        damage; '' if there is none.
    :raises StorageDamaged: the storage is damaged and `on_damage` is REFUSE.
    :raises StorageError: it cannot be opened for another reason.
    """
    if forgot:
        damage = StorageDamaged(f'the storage of {robot}', 'its end', f'an older copy: {forgot}')
    else:
        try:
            storage, recovered, before = _begin(place, now_ms)
            lost = recovered.hard_state.lost
            notice = (
                f'this robot lost its log ({lost}) and is still waiting to be readmitted. {_LOST}'
            )
            return _opened(storage, recovered, notice if lost else '', before)
        except StorageDamaged as error:
            damage = error
    if on_damage is OnDamage.REFUSE:
        raise damage
    incarnation = max(place.salvage_incarnation() + 1, now_ms)
    aside = place.replace(incarnation, f'{robot}:{incarnation}')
    return _opened(*_load(place), _notice(damage, aside))


def _load(place: StorageLocation) -> tuple[Storage, Recovered]:
    storage = place.open()
    try:
        return storage, storage.load()
    except BaseException:
        storage.close()
        raise


def _opened(storage: Storage, recovered: Recovered, notice: str, before: int = 0) -> Opened:
    return Opened(
        storage=storage,
        incarnation=recovered.incarnation,
        restored=recovered.restored,
        notice=notice,
        records=recovered.records,
        records_lost=recovered.records_lost,
        before=before,
    )


def _begin(place: StorageLocation, now_ms: int) -> tuple[Storage, Recovered, int]:
    storage = place.open()
    try:
        before = storage.last_boot
        storage.boot(now_ms)
        recovered = storage.load()
        if not has_generation(recovered.records):
            return storage, recovered, before
        from swarm_consensus.core.storage.generation import records_to_follow

        if not (records := records_to_follow(recovered)):
            return storage, recovered, before
    except BaseException:
        storage.close()
        raise
    storage.close()
    place.renew(recovered.incarnation, recovered.hard_state.lost, records)
    # No boot is known in the new generation. If its robots remember one, this disk is outdated.
    return *_load(place), 0


def _notice(damage: StorageDamaged, aside: str) -> str:
    return f'{damage.finding}. The damaged files are kept: {aside}. {_LOST}'
