"""The rule, shared by all storages, for joining a batch to the stored log."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from swarm_consensus.core.raft.effects import Persist
from swarm_consensus.core.raft.entry import Entry, SnapshotMark
from swarm_consensus.core.raft.errors import InvariantError


def require_joined(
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
            raise InvariantError('snapshots never go back', mark=mark, stored=stored_mark)
        first_index = mark.index + 1
        last_index = last_index if stays else mark.index
    if persist.entries:
        _require_no_gap(persist.entries, first_index, last_index)
    return stays


def _require_no_gap(entries: Sequence[Entry], first_index: int, last_index: int) -> None:
    first = entries[0].index
    if not first_index <= first <= last_index + 1:
        raise InvariantError(
            'entries join the stored log', first=first, stored=(first_index, last_index)
        )
    for place, entry in enumerate(entries, first):
        if entry.index != place:
            raise InvariantError('entries have no gap', index=entry.index, expected=place)
