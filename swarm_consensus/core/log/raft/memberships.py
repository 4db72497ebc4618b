"""
Membership history of a log, indexed by the entry that set each membership.

A membership takes effect when its entry is appended (thesis 4.1), so truncating the entry restores
the previous one. A snapshot needs the membership at its own index, which may not be the latest.
"""

from __future__ import annotations

from bisect import bisect_right
from operator import attrgetter

from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.log.raft.errors import InvariantError

_index_of = attrgetter('log_index')


@value
class _Version:
    """A membership, and the index at which it takes effect."""

    log_index: int
    membership: Membership


class Memberships:
    """
    The sequence of memberships in a log; never empty.

    :param index: index at which the first membership takes effect: a snapshot's index, or 0.
    :param membership: the first membership.
    """

    def __init__(self, index: int, membership: Membership) -> None:
        self._history = [_Version(index, membership)]

    @property
    def latest(self) -> Membership:
        """The membership in effect at the end of the log."""
        return self._history[-1].membership

    @property
    def latest_index(self) -> int:
        """Index that set the latest membership; the snapshot's index or 0 if no entry did."""
        return self._history[-1].log_index

    def append(self, index: int, membership: Membership) -> None:
        """
        Add the membership set by an entry at the end of the log.

        :raises InvariantError: the index is not after that of the latest membership.
        """
        if index <= self.latest_index:
            raise InvariantError(
                'a membership must have a higher index than the previous one',
                at=index,
                latest=self.latest_index,
            )
        self._history.append(_Version(index, membership))

    def at(self, index: int) -> Membership:
        """
        Return the membership in effect once the entry at `index` is appended.

        :raises InvariantError: the index precedes the retained history.
        """
        place = bisect_right(self._history, index, key=_index_of)
        if not place:
            raise InvariantError(
                'the membership at this index was compacted',
                index=index,
                first=self._history[0].log_index,
            )
        return self._history[place - 1].membership

    def last_two(self, index: int) -> tuple[Membership, ...]:
        """Return the latest membership, and the previous one if it was set after `index`."""
        count = 2 if self.latest_index > index else 1
        return tuple(version.membership for version in self._history[-count:])

    def truncate(self, first: int) -> bool:
        """
        Remove the memberships set by the truncated entries from `first` on.

        :returns: whether the current membership changed.
        :raises InvariantError: this would remove the first membership, which belongs to the
            snapshot.
        """
        place = bisect_right(self._history, first - 1, key=_index_of)
        if not place:
            raise InvariantError(
                'the first membership must not be truncated',
                cut=first,
                first=self._history[0].log_index,
            )
        changed = place < len(self._history)
        del self._history[place:]
        return changed

    def compact(self, to: int) -> None:
        """Remove the memberships that were already superseded at index `to`."""
        place = bisect_right(self._history, to, key=_index_of)
        if place > 1:
            del self._history[: place - 1]

    def reset(self, index: int, membership: Membership) -> None:
        """Reset the history to a snapshot at `index` with no later entries."""
        self._history = [_Version(index, membership)]
