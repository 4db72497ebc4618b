"""
One robot's in-memory log, with its committed, delivered and durable indexes.

Invariants: base_index <= snapshot_index <= delivered <= commit <= last_index, and persisted <=
last_index. Entries up to `commit` never change. Indexes start at 1.

The base is the position before the first in-memory entry. After a reboot or a snapshot install it
is the snapshot's mark, or (0, 0) without a snapshot. A local snapshot keeps some entries before its
mark in memory, so that a slightly lagging follower needs no snapshot.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import deque
from operator import attrgetter

from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Entry, HardState, Restored, Snapshot
from swarm_consensus.core.log.raft.errors import InvariantError

UNAVAILABLE = -1  # term returned for an unavailable entry

_term_of = attrgetter('term')


class _Write:
    """A pending `Persist` with an `end`, and the index up to which it is still valid."""

    __slots__ = ('index', 'term', 'valid_to')

    def __init__(self, index: int, term: int) -> None:
        self.index = index
        self.term = term
        self.valid_to = index


class RaftLog:
    """
    The Raft log.

    :param restored: state loaded from storage.
    :raises InvariantError: the restored log has gaps, or terms that decrease or exceed the durable
        term.

    Attributes, read-only outside this class:

    :ivar base_index: index before the first in-memory entry.
    :ivar snapshot: latest snapshot; None if there is none.
    :ivar snapshot_index: index of the latest snapshot; 0 if there is none.
    :ivar last_index: end of the log.
    :ivar commit: last entry known to be committed.
    :ivar highest_commit: last entry that is known to be committed, now or in an earlier boot.
    :ivar delivered: last entry delivered to be applied.
    :ivar persisted: last entry that is locally durable and has not been overwritten.
    """

    def __init__(self, restored: Restored) -> None:
        # A snapshot at index 0 holds only the initial membership, not state.
        begun = restored.snapshot is not None and restored.snapshot.mark.index > 0
        self.snapshot = restored.snapshot if begun else None
        mark = None if restored.snapshot is None else restored.snapshot.mark
        self.snapshot_index = 0 if mark is None else mark.index
        self.base_index = self.snapshot_index
        self._base_term = 0 if mark is None else mark.term
        self._entries: list[Entry] = list(restored.entries)
        self._check_restored(restored)
        self.last_index = self.base_index + len(self._entries)
        if restored.applied > self.last_index:
            raise InvariantError(
                'the applied index is beyond the end of the log',
                applied=restored.applied,
                last_index=self.last_index,
            )
        self.commit = max(self.snapshot_index, restored.applied)
        self.highest_commit = max(self.commit, min(restored.committed, self.last_index))
        self.delivered = self.commit
        self.persisted = self.last_index
        self._unsaved = self.last_index + 1
        self._unsaved_snapshot = False
        self._writes: deque[_Write] = deque()

    def _check_restored(self, restored: Restored) -> None:
        index = self.base_index
        term = self._base_term
        if restored.snapshot is not None and (index < 0 or (index > 0) != (term > 0)):
            raise InvariantError(
                'a snapshot must refer to a log entry', mark=restored.snapshot.mark
            )
        for entry in restored.entries:
            if entry.index != index + 1 or entry.term < max(term, 1):
                raise InvariantError(
                    'restored entries are not consecutive', after=(index, term), entry=entry
                )
            index = entry.index
            term = entry.term
        if term > restored.hard_state.term:
            raise InvariantError(
                'the restored log has a later term than the stored vote',
                log_term=term,
                hard_state=restored.hard_state,
            )

    # -- reading ----------------------------------------------------------------------------

    @property
    def first_index(self) -> int:
        """First entry that is held in memory."""
        return self.base_index + 1

    @property
    def last_term(self) -> int:
        """Term of the last entry."""
        return self._entries[-1].term if self._entries else self._base_term

    def term(self, index: int) -> int:
        """Return an entry's term, or UNAVAILABLE if the entry is not in memory."""
        place = index - self.base_index
        if 0 < place <= len(self._entries):
            return self._entries[place - 1].term
        return self._base_term if place == 0 else UNAVAILABLE

    def entry(self, index: int) -> Entry | None:
        """Return an entry, or None if it is not in memory."""
        place = index - self.base_index
        return self._entries[place - 1] if 0 < place <= len(self._entries) else None

    def slice(self, first: int, last: int) -> list[Entry]:
        """Return the entries first..last inclusive; they must be in memory."""
        offset = self.base_index
        return self._entries[first - 1 - offset : last - offset]

    def is_up_to_date(self, index: int, term: int) -> bool:
        """Return whether a log ending at (index, term) is as up to date as this (thesis 3.6.1)."""
        last_term = self.last_term
        return term > last_term or (term == last_term and index >= self.last_index)

    def contradicts_committed(self, index: int, term: int) -> bool:
        """
        Return whether an entry (index, term) conflicts with the committed entries.

        Logs that share an entry share all earlier ones, so one index covers the whole prefix. Terms
        never decrease, which allows checking indexes outside this log.
        """
        if index > self.highest_commit:
            return 0 <= term < self.term(self.highest_commit)
        here = self.term(index)
        return term > self._base_term if here == UNAVAILABLE else term != here

    def last_index_of_term(self, index: int, term: int) -> int:
        """
        Return the last index up to `index` whose term is at most `term`.

        Terms never decrease, so no later entry up to `index` can match a log that has `term` there.
        This skips whole terms (thesis 3.5). The result is never below the base.
        """
        high = max(0, min(index, self.last_index) - self.base_index)
        return self.base_index + bisect_right(self._entries, term, 0, high, key=_term_of)

    # -- appending ---------------------------------------------------------------------------------

    def append(self, entry: Entry) -> None:
        """Append one of the leader's own entries."""
        self._entries.append(entry)
        self.last_index = entry.index

    def merge(self, entries: tuple[Entry, ...]) -> int:
        """
        Merge a leader's entries that follow a matching entry, above the commit index only.

        Existing entries and their successors are kept. Only a real conflict truncates the log,
        since an append may be late or duplicated (thesis 3.5).

        :param entries: non-empty and contiguous, starting at most one past the end.
        :returns: the first index that changed, or 0 if nothing was new.
        :raises InvariantError: a conflict at or below the commit index.
        """
        first = entries[0].index
        if first <= self.last_index:
            skip = self._count_matching(entries)
            if skip == len(entries):
                return 0
            entries = entries[skip:]
            first = entries[0].index
            if first <= self.last_index:
                self._truncate(first)
        self._entries.extend(entries)
        self.last_index = entries[-1].index
        return first

    def _count_matching(self, entries: tuple[Entry, ...]) -> int:
        """Return how many of the entries are already in the log."""
        first = entries[0].index
        overlap = min(self.last_index - first + 1, len(entries))
        if self.term(first + overlap - 1) == entries[overlap - 1].term:
            # Two logs that share an entry share all earlier entries.
            return overlap
        for count, entry in enumerate(entries):
            if self.term(entry.index) != entry.term:
                return count
        return len(entries)

    def _truncate(self, first: int) -> None:
        """Truncate the log from index `first` on."""
        if first <= self.highest_commit:
            raise InvariantError(
                'a committed entry would be overwritten', first=first, commit=self.highest_commit
            )
        del self._entries[first - 1 - self.base_index :]
        self.last_index = first - 1
        self._unsaved = min(self._unsaved, first)
        self._invalidate_writes_after(first - 1)

    def _invalidate_writes_after(self, index: int) -> None:
        """Invalidate completed and pending writes beyond `index`."""
        self.persisted = min(self.persisted, index)
        for write in self._writes:
            write.valid_to = min(write.valid_to, index)

    # -- snapshots --------------------------------------------------------------------------

    def compact(self, snapshot: Snapshot, first: int) -> None:
        """
        Replace the log up to the mark with a snapshot of the local state.

        :param first: first entry to keep in memory, if it is still present.
        :raises InvariantError: the mark does not match the log, is not after the current snapshot,
            or has not been delivered.
        """
        mark = snapshot.mark
        fits = self.snapshot_index < mark.index <= self.delivered
        if not fits or self.term(mark.index) != mark.term:
            raise InvariantError(
                'a snapshot must be at an entry that was delivered for applying, after the '
                'previous snapshot',
                mark=(mark.index, mark.term),
                handed=self.delivered,
                snapshot_index=self.snapshot_index,
            )
        base = min(first - 1, mark.index)
        if base > self.base_index:
            self._base_term = self.term(base)
            del self._entries[: base - self.base_index]
            self.base_index = base
        self._set_snapshot(snapshot)

    def install(self, snapshot: Snapshot) -> None:
        """
        Replace the log with a leader's snapshot, discarding conflicts after `commit`.

        If the log contains the mark's index and term, commit up to it instead of installing.

        :raises InvariantError: the log has the mark's entry, or is committed beyond it.
        """
        mark = snapshot.mark
        if mark.index <= self.commit or self.term(mark.index) == mark.term:
            raise InvariantError(
                'a snapshot may be installed only if the log does not contain its entry',
                mark=(mark.index, mark.term),
                commit=self.commit,
            )
        self._invalidate_writes_after(self.commit)
        self._entries.clear()
        self.base_index = mark.index
        self.last_index = mark.index
        self.commit = mark.index
        self.delivered = mark.index
        self.highest_commit = max(self.highest_commit, mark.index)
        self._base_term = mark.term
        self._unsaved = mark.index + 1
        self._set_snapshot(snapshot)

    def _set_snapshot(self, snapshot: Snapshot) -> None:
        self.snapshot = snapshot
        self.snapshot_index = snapshot.mark.index
        self._unsaved_snapshot = True

    # -- committing and saving --------------------------------------------------------------

    def commit_to(self, index: int) -> list[Entry]:
        """
        Advance the commit index.

        :returns: the newly committed entries.
        :raises InvariantError: the index would not advance, or is beyond the log.
        """
        before = self.commit
        if not before < index <= self.last_index:
            raise InvariantError(
                'the commit index must not decrease or pass the end of the log',
                commit=before,
                to=index,
                last_index=self.last_index,
            )
        self.commit = index
        if index > self.highest_commit:
            self.highest_commit = index
        return self._entries[before - self.base_index : index - self.base_index]

    def take_committed(self) -> tuple[Entry, ...]:
        """Return the committed entries that have not been delivered yet."""
        handed = self.delivered
        base = self.base_index
        self.delivered = self.commit
        return tuple(self._entries[handed - base : self.commit - base])

    def take_unsaved(self, hard_state: HardState | None) -> Persist | None:
        """Return the changes to persist, or None."""
        last = self.last_index
        if self._unsaved > last:
            if self._unsaved_snapshot:
                return self._save_snapshot(hard_state, ())
            return None if hard_state is None else Persist(hard_state)
        entries = tuple(self._entries[self._unsaved - 1 - self.base_index :])
        self._unsaved = last + 1
        if self._unsaved_snapshot:
            return self._save_snapshot(hard_state, entries)
        self._writes.append(_Write(last, entries[-1].term))
        return Persist(hard_state, entries)

    def _save_snapshot(self, hard_state: HardState | None, entries: tuple[Entry, ...]) -> Persist:
        self._unsaved_snapshot = False
        persist = Persist(hard_state, entries, self.snapshot)
        if persist.last_index_and_term is not None:
            self._writes.append(_Write(*persist.last_index_and_term))
        return persist

    def on_persisted(self, index: int, term: int) -> bool:
        """
        Record that a write is durable; writes complete in the order they were issued.

        Entries overwritten after the write was issued do not count. This applies even if the same
        entry was appended again, because its new write is still pending.

        :returns: whether more of the log is now durable; False for an unknown write.
        """
        writes = self._writes
        valid_to = 0
        for write in writes:
            if write.valid_to > valid_to:
                valid_to = write.valid_to
            if write.index == index and write.term == term:
                break
        else:
            return False
        while writes.popleft() is not write:
            pass
        if valid_to <= self.persisted:
            return False
        self.persisted = valid_to
        return True
