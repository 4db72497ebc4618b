"""
Mission timers, driven by committed time (features/keyvalue/protocol/leases.py).

The next time step may cover an interval that started before a timer was set, so a timer starts at
the first step after it is set. It fires up to two steps late, and never early.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
from heapq import heapify, heappop, heappush

from swarm_consensus.core.base.images import ImageError

_NOT_BEGUN = -1
_INTEGER_MAX = 2**63 - 1


class TimerKind(IntEnum):
    """Purpose of a timer; the values are stored in snapshots."""

    TIMER = 1
    SCHEDULE_TO_START = 2
    START_TO_CLOSE = 3
    HEARTBEAT = 4
    RETRY = 5
    PAUSE = 6  # while set, the other timers of the same command are frozen


_KINDS = frozenset(map(int, TimerKind))

# mission, kind, command number
Key = tuple[str, int, int]
# mission, kind, number, duration in ms, deadline in ms of committed time or -1
TimerRow = tuple[str, int, int, int, int]


class Timers:
    """All timers of all missions."""

    def __init__(self) -> None:
        # Duration and deadline of each timer, by mission.
        self._set: dict[str, dict[tuple[int, int], tuple[int, int]]] = {}
        # Timers that have not started yet, in the order they were set.
        self._fresh: dict[Key, None] = {}
        # Deadline heap; may contain stale entries of removed or reset timers.
        self._queue: list[tuple[int, Key]] = []

    def __len__(self) -> int:
        return sum(len(each) for each in self._set.values())

    @property
    def any(self) -> bool:
        """Whether any timer is set."""
        return bool(self._set)

    def arm(self, mission: str, what: TimerKind, number: int, duration_ms: int) -> None:
        """Set or reset a timer."""
        self._set.setdefault(mission, {})[int(what), number] = (duration_ms, _NOT_BEGUN)
        self._fresh[mission, int(what), number] = None

    def disarm(self, mission: str, what: TimerKind, number: int) -> None:
        """Remove a timer, if it is set."""
        timers = self._set.get(mission)
        if timers is not None and timers.pop((int(what), number), None) is not None:
            self._fresh.pop((mission, int(what), number), None)
            if not timers:
                del self._set[mission]

    def disarm_all(self, mission: str) -> None:
        """Remove the timers of a mission."""
        for what, number in self._set.pop(mission, ()):
            self._fresh.pop((mission, what, number), None)

    def numbers(self, mission: str) -> set[int]:
        """Return the numbers of a mission's commands that have a timer set."""
        return {number for what, number in self._set.get(mission, ()) if what != TimerKind.PAUSE}

    def postpone_paused(self, elapsed_ms: int) -> None:
        """Postpone the deadlines of paused timers; call this before `elapse`."""
        for mission, timers in self._set.items():
            for (what, number), (duration_ms, deadline_ms) in timers.items():
                paused = what != TimerKind.PAUSE and (TimerKind.PAUSE, number) in timers
                if paused and deadline_ms != _NOT_BEGUN:
                    later_ms = min(deadline_ms + elapsed_ms, _INTEGER_MAX)
                    timers[what, number] = duration_ms, later_ms
                    heappush(self._queue, (later_ms, (mission, what, number)))

    def elapse(self, time_ms: int) -> list[Key]:
        """
        Advance time to `time_ms`.

        :returns: the expired timers, by deadline and key; they are removed.
        """
        due: list[Key] = []
        queue = self._queue
        while queue and queue[0][0] <= time_ms:
            deadline_ms, key = heappop(queue)
            mission, what, number = key
            known = self._set.get(mission, {}).get((what, number))
            if known is not None and known[1] == deadline_ms:
                due.append(key)
                self.disarm(mission, TimerKind(what), number)
        for key in self._fresh:
            mission, what, number = key
            duration_ms = self._set[mission][what, number][0]
            deadline_ms = min(time_ms + duration_ms, _INTEGER_MAX)
            self._set[mission][what, number] = (duration_ms, deadline_ms)
            heappush(queue, (deadline_ms, key))
        self._fresh.clear()
        return due

    # -- images -----------------------------------------------------------------------------------

    def rows(self) -> tuple[TimerRow, ...]:
        """Return the timers, sorted by key."""
        return tuple(
            [
                (mission, what, number, *self._set[mission][what, number])
                for mission in sorted(self._set)
                for what, number in sorted(self._set[mission])
            ]
        )

    @classmethod
    def restored(cls, rows: Iterable[TimerRow]) -> Timers:
        """
        Restore the timers from an image.

        :raises ImageError: the timers are inconsistent.
        """
        self = cls()
        before: Key = ('', 0, 0)
        for mission, what, number, duration_ms, deadline_ms in rows:
            key = (mission, what, number)
            if key <= before:
                raise ImageError(f'timer {key} is out of order after {before}')
            if what not in _KINDS:
                raise ImageError(f'unknown timer kind {what}')
            before = key
            self._set.setdefault(mission, {})[what, number] = (duration_ms, deadline_ms)
            if deadline_ms == _NOT_BEGUN:
                self._fresh[key] = None
            else:
                self._queue.append((deadline_ms, key))
        heapify(self._queue)
        return self
