"""The storage port of the runtime, and the state it restores after a reboot."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Protocol

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.values import value
from swarm_consensus.core.raft.effects import Persist
from swarm_consensus.core.raft.entry import Entry, HardState, Restored, Snapshot


@value
class Recovered:
    """
    The state that was durable when the robot went down.

    :param incarnation: number of the last boot; 0 before the first.
    :param hard_state: term and vote.
    :param entries: the log after the snapshot, without gaps.
    :param snapshot: the snapshot that precedes the log, if any.
    :param records: agreement records, sorted by key.
    :param records_lost: whether records were lost; stays set until RECORDS_LOST_KEY is removed
        (core/base/records.py).
    :param committed: see `Storage.note_committed`; 0 if unknown.
    """

    incarnation: int = 0
    hard_state: HardState = HardState()
    entries: tuple[Entry, ...] = ()
    snapshot: Snapshot | None = None
    records: tuple[Record, ...] = ()
    records_lost: bool = False
    committed: int = 0

    @property
    def restored(self) -> Restored:
        """Return the state in the form that Raft expects."""
        return Restored(self.hard_state, self.entries, self.snapshot, committed=self.committed)


class Storage(Protocol):
    """
    Durable vote, log and records of one robot.

    Use it from a single thread. A call that raises StorageFull changed nothing and may be retried;
    after any other StorageError only `close` may be called.
    """

    @property
    def last_boot(self) -> int:
        """Return the number of the last boot; 0 before the first."""

    def boot(self, now_ms: int) -> int:
        """
        Start a boot.

        :param now_ms: wall-clock time in milliseconds since 1970. It may be wrong: it only keeps
            the number increasing if the directory was lost with the old disk.
        :returns: the incarnation of this boot, already durable and larger than all earlier ones.
        :raises StorageFull: the disk is full.
        """

    def load(self) -> Recovered:
        """
        Return the durable state.

        :raises StorageDamaged: the stored data is corrupt.
        """

    def write(self, persist: Persist, records: Sequence[Record] = ()) -> None:
        """
        Write a batch atomically with one sync; it is durable when this returns.

        :param records: records to write or remove in the same batch; the last one for a key wins.
        :raises StorageFull: the disk is full; nothing changed.
        :raises InvariantError: the entries leave a gap after the stored log.
        :raises ValueError: a key cannot be encoded as UTF-8; nothing changed.
        """

    def write_records(self, records: Sequence[Record]) -> None:
        """
        Write and remove records only, like `write`; do nothing if the list is empty.

        :raises StorageFull: the disk is full; nothing changed.
        :raises ValueError: a key cannot be encoded as UTF-8; nothing changed.
        """

    def note_committed(self, index: int) -> None:
        """Record the commit index; it becomes durable with a later write or `close`."""

    def close(self) -> None:
        """Release the directory; no other calls may follow. Safe to call twice."""
