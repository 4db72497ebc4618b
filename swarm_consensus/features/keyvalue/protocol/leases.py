"""
Leases and the committed time by which they expire.

Time is a millisecond counter in the state that only log commands advance. Each command carries the
time its leader measured since the previous one and references that command. If two leaders measured
the same interval, only the first command to commit counts.

A command's interval may have started before a lease was granted or renewed, so the lease's TTL
starts at the next such command. A lease may therefore outlive its TTL by up to the interval between
two commands, but never expires early.
"""

from __future__ import annotations

from bisect import bisect_left, insort
from collections.abc import Iterable

from swarm_consensus.core.base.images import ImageError
from swarm_consensus.features.keyvalue.protocol.operations import ELAPSED_MS_MAX, TTL_MS_MAX

LEASES_MAX = 10_000
# Deadline placeholder for a lease whose TTL has not started.
_NOT_BEGUN = -1
_INTEGER_MAX = 2**63 - 1

# id, ttl in ms, deadline in ms of committed time or -1
LeaseRow = tuple[int, int, int]


class _Lease:
    """A lease and its attached keys."""

    __slots__ = ('deadline_ms', 'keys', 'ttl_ms')

    def __init__(self, ttl_ms: int, deadline_ms: int) -> None:
        self.ttl_ms = ttl_ms
        self.deadline_ms = deadline_ms
        self.keys: set[str] = set()


class Leases:
    """
    The leases of a store.

    :ivar time_ms: committed time.
    :ivar time_index: log index of the last command that advanced the time; 0 if there is none.
    :ivar _by_deadline: sorted (deadline, ID) of the leases whose TTL has started.
    :ivar _fresh: IDs of the leases whose TTL starts when time next advances.
    """

    def __init__(self) -> None:
        self.time_ms = 0
        self.time_index = 0
        self._leases: dict[int, _Lease] = {}
        self._by_deadline: list[tuple[int, int]] = []
        self._fresh: set[int] = set()

    def __len__(self) -> int:
        return len(self._leases)

    def __contains__(self, lease: int) -> bool:
        return lease in self._leases

    @property
    def full(self) -> bool:
        """Return whether another lease must be refused."""
        return len(self._leases) >= LEASES_MAX

    def ttl_ms(self, lease: int) -> int:
        """Return the TTL of an existing lease."""
        return self._leases[lease].ttl_ms

    def remaining_ms(self, lease: int) -> int:
        """Return the minimum committed time that an existing lease has left."""
        one = self._leases[lease]
        return one.ttl_ms if one.deadline_ms < 0 else one.deadline_ms - self.time_ms

    def grant(self, lease: int, ttl_ms: int) -> None:
        """Create a lease with an unused ID."""
        self._leases[lease] = _Lease(ttl_ms, _NOT_BEGUN)
        self._fresh.add(lease)

    def keep_alive(self, lease: int) -> None:
        """Restart a lease's TTL."""
        self._drop_deadline(lease)
        self._leases[lease].deadline_ms = _NOT_BEGUN
        self._fresh.add(lease)

    def end(self, lease: int) -> list[str]:
        """Remove a lease and return its sorted keys."""
        self._drop_deadline(lease)
        self._fresh.discard(lease)
        return sorted(self._leases.pop(lease).keys)

    def attach(self, key: str, lease: int) -> None:
        """Attach a key to a lease; do nothing for lease 0."""
        if lease:
            self._leases[lease].keys.add(key)

    def detach(self, key: str, lease: int) -> None:
        """Detach a key from its lease; do nothing for lease 0."""
        if lease:
            self._leases[lease].keys.discard(key)

    def elapse(self, index: int, previous: int, elapsed_ms: int) -> list[int] | None:
        """
        Advance committed time.

        :param index: log index of the command.
        :param previous: log index of the previous time command.
        :returns: the expired leases, by deadline and ID; None if this interval was already counted
            and nothing changed.
        """
        if previous != self.time_index:
            return None
        self.time_ms = min(self.time_ms + min(max(elapsed_ms, 0), ELAPSED_MS_MAX), _INTEGER_MAX)
        self.time_index = index
        due = bisect_left(self._by_deadline, (self.time_ms + 1, 0))
        ended = [lease for _, lease in self._by_deadline[:due]]
        for lease in self._fresh:
            one = self._leases[lease]
            one.deadline_ms = min(self.time_ms + one.ttl_ms, _INTEGER_MAX)
            insort(self._by_deadline, (one.deadline_ms, lease))
        self._fresh.clear()
        return ended

    def _drop_deadline(self, lease: int) -> None:
        deadline_ms = self._leases[lease].deadline_ms
        if deadline_ms >= 0:
            del self._by_deadline[bisect_left(self._by_deadline, (deadline_ms, lease))]

    # -- images -----------------------------------------------------------------------------------

    def rows(self) -> tuple[LeaseRow, ...]:
        """Return the leases without their keys, sorted by ID."""
        return tuple([(n, x.ttl_ms, x.deadline_ms) for n, x in sorted(self._leases.items())])

    @classmethod
    def restored(cls, time_ms: int, time_index: int, rows: Iterable[LeaseRow]) -> Leases:
        """
        Restore the leases from an image; the caller must attach their keys.

        :raises ImageError: the leases are inconsistent.
        """
        self = cls()
        self.time_ms, self.time_index = time_ms, time_index
        before = 0
        for lease, ttl_ms, deadline_ms in rows:
            if lease <= before:
                raise ImageError(f'lease {lease} is out of order after lease {before}')
            if not 0 < ttl_ms <= TTL_MS_MAX:
                raise ImageError(f'lease {lease} has a ttl of {ttl_ms} ms')
            before = lease
            self._leases[lease] = _Lease(ttl_ms, deadline_ms)
            if deadline_ms == _NOT_BEGUN:
                self._fresh.add(lease)
            elif time_ms < deadline_ms <= time_ms + ttl_ms:
                self._by_deadline.append((deadline_ms, lease))
            else:
                raise ImageError(f'lease {lease} ends at {deadline_ms} ms, now is {time_ms} ms')
        if len(self._leases) > LEASES_MAX:
            raise ImageError(f'{len(self._leases)} leases exceed the limit of {LEASES_MAX}')
        self._by_deadline.sort()
        return self
