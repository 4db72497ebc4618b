"""The storage port of the runtime, and the state it restores after a reboot."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Protocol

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Entry, HardState, Restored, Snapshot, SnapshotMark
from swarm_consensus.core.log.raft.errors import InvariantError

# Returns records as in `Recovered`, or raises StorageDamaged. Any thread may call it.
RecordsCopy = Callable[[], tuple[Record, ...]]


def require_contiguous(
    persist: Persist,
    stored_mark: SnapshotMark | None,
    last_index: int,
    term_at: Callable[[int], int | None],
) -> bool:
    """
    Check that a batch can be written, and return whether its snapshot keeps the log.

    :param stored_mark: mark of the stored snapshot, if any.
    :param last_index: last index of the stored log; the mark's index (or 0) if the log is empty.
    :param term_at: returns the term of a stored entry after the stored mark, or None if it is
        missing.
    :returns: whether the log after the snapshot's mark is kept, which requires a stored entry with
        the mark's index and term. True if there is no snapshot.
    :raises InvariantError: the snapshot is older than the stored one, or the entries leave a gap.
    """
    # Every log starts with an implicit entry of index 0 and term 0.
    before_index, before_term = (
        (0, 0) if stored_mark is None else (stored_mark.index, stored_mark.term)
    )
    first_index = before_index + 1
    stays = True
    if persist.snapshot is not None:
        mark = persist.snapshot.mark
        if mark.index == before_index:
            stays = mark.term == before_term
        else:
            stays = mark.index >= first_index and term_at(mark.index) == mark.term
        if mark.index < first_index - 1 or (mark.index == first_index - 1 and not stays):
            raise InvariantError(
                'the snapshot index must not decrease', mark=mark, stored=stored_mark
            )
        first_index = mark.index + 1
        last_index = last_index if stays else mark.index
    if persist.entries:
        _require_no_gap(persist.entries, first_index, last_index)
    return stays


def _require_no_gap(entries: Sequence[Entry], first_index: int, last_index: int) -> None:
    first = entries[0].index
    if not first_index <= first <= last_index + 1:
        raise InvariantError(
            'entries must continue the stored log', first=first, stored=(first_index, last_index)
        )
    for place, entry in enumerate(entries, first):
        if entry.index != place:
            raise InvariantError('entries must be consecutive', index=entry.index, expected=place)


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

    def copy_records(self) -> RecordsCopy:
        """
        Copy the durable records, and leave the slow check of the copy to its reader.

        :raises StorageError: the records cannot be read.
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

    def note_committed(self, index: int, term: int) -> None:
        """
        Record the commit index without a sync; it becomes durable with a later write or `close`.

        :param index: a committed entry that was already written.
        :param term: the term of that entry.
        :raises StorageError: the disk failed; never StorageFull.
        """

    def close(self) -> None:
        """Release the directory; no other calls may follow. Safe to call twice."""
