"""
Backoff from multi-robot tasks that do not find their team.

Without it, robots could wait forever, each for a team that needs one of the others.
"""

from __future__ import annotations

from collections.abc import Set
from random import Random


class TeamBackoff:
    """
    The understaffed tasks for which one robot waits, and those that it skips for a while.

    :param patience_ticks: how long the robot waits for a team.
    :ivar skipped: the tasks for which the robot does not bid, with the tick at which that ends.
    """

    def __init__(self, patience_ticks: int, random: Random) -> None:
        self._patience_ticks = patience_ticks
        self._random = random
        self._ticks = 0
        self._waiting_since_tick: dict[str, int] = {}
        self.skipped: dict[str, int] = {}

    def pass_time(self, ticks: int) -> bool:
        """Advance time by `ticks`; return whether a backoff has ended."""
        self._ticks += ticks
        ended = [name for name, end_tick in self.skipped.items() if end_tick <= self._ticks]
        for name in ended:
            del self.skipped[name]
        return bool(ended)

    def watch(self, understaffed: Set[str]) -> bool:
        """Record which of the robot's tasks lack a team; return whether a backoff has begun."""
        for name in self._waiting_since_tick.keys() - understaffed:
            del self._waiting_since_tick[name]
        begun = False
        for name in sorted(understaffed):
            since_tick = self._waiting_since_tick.setdefault(name, self._ticks)
            if self._ticks - since_tick >= self._patience_ticks:
                del self._waiting_since_tick[name]
                # Randomize the backoff, or all robots would return and wait at the same time.
                backoff_ticks = self._random.randint(self._patience_ticks, 2 * self._patience_ticks)
                self.skipped[name] = self._ticks + backoff_ticks
                begun = True
        return begun

    def forget(self, name: str) -> None:
        """Forget a task that is no longer open."""
        self._waiting_since_tick.pop(name, None)
        self.skipped.pop(name, None)
