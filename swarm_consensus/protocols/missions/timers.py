"""
Timers of missions, by committed time (protocols/keyvalue/leases.py).

The next move of time may count a stretch that began before a timer was set. So a timer starts with
the first move after it was set: it goes off late by up to two moves, and never early.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
from heapq import heapify, heappop, heappush

from swarm_consensus.protocols.images import ImageError

_NOT_BEGUN = -1
_INTEGER_MAX = 2**63 - 1


class TimerKind(IntEnum):
    """What is waited for; the numbers are in snapshots."""

    TIMER = 1
    SCHEDULE_TO_START = 2
    START_TO_CLOSE = 3
    HEARTBEAT = 4
    RETRY = 5
    PAUSE = 6  # while it is set, the other timers of the same command stand still


_KINDS = frozenset(map(int, TimerKind))

# mission, what, number of the command
Key = tuple[str, int, int]
# mission, what, number, duration in ms, deadline in ms of committed time or -1
TimerRow = tuple[str, int, int, int, int]


class Timers:
    """All timers of all missions."""

    def __init__(self) -> None:
        # duration and deadline of each, by mission
        self._set: dict[str, dict[tuple[int, int], tuple[int, int]]] = {}
        # In the order in which they were set; those whose time has not begun.
        self._fresh: dict[Key, None] = {}
        # With those that are set no more, or otherwise.
        self._queue: list[tuple[int, Key]] = []

    def __len__(self) -> int:
        return sum(len(each) for each in self._set.values())

    @property
    def any(self) -> bool:
        """Whether there is one."""
        return bool(self._set)

    def arm(self, mission: str, what: TimerKind, number: int, duration_ms: int) -> None:
        """Set a timer, or set it again."""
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
        """Return the commands of a mission that wait for a time."""
        return {number for what, number in self._set.get(mission, ()) if what != TimerKind.PAUSE}

    def postpone_paused(self, elapsed_ms: int) -> None:
        """Move the deadlines of paused timers; call it before `elapse`."""
        for mission, timers in self._set.items():
            for (what, number), (duration_ms, deadline_ms) in timers.items():
                paused = what != TimerKind.PAUSE and (TimerKind.PAUSE, number) in timers
                if paused and deadline_ms != _NOT_BEGUN:
                    later_ms = min(deadline_ms + elapsed_ms, _INTEGER_MAX)
                    timers[what, number] = duration_ms, later_ms
                    heappush(self._queue, (later_ms, (mission, what, number)))

    def elapse(self, time_ms: int) -> list[Key]:
        """
        Move the time.

        :returns: the timers that go off, by deadline and key; they are removed.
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
        """Return the timers in order of their keys."""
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
        Return the timers of an image.

        :raises ImageError: where they contradict each other.
        """
        self = cls()
        before: Key = ('', 0, 0)
        for mission, what, number, duration_ms, deadline_ms in rows:
            key = (mission, what, number)
            if key <= before:
                raise ImageError(f'timer {key} after {before}')
            if what not in _KINDS:
                raise ImageError(f'a timer of kind {what}')
            before = key
            self._set.setdefault(mission, {})[what, number] = (duration_ms, deadline_ms)
            if deadline_ms == _NOT_BEGUN:
                self._fresh[key] = None
            else:
                self._queue.append((deadline_ms, key))
        heapify(self._queue)
        return self
