"""Counts how a robot spends its time, and keeps the figures in the key-value store."""

from __future__ import annotations

from collections.abc import Callable, Sequence
import math
from statistics import median_low

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Expected, Item, Put
from swarm_consensus.features.tasks.protocol.execution.charger_board import ChargerStore
from swarm_consensus.features.tasks.protocol.execution.shift_figures import (
    CLOCKS,
    HOUR_S,
    HOURS,
    HOURS_KEPT,
    PERIOD_S,
    TOLERANCE_S,
    WAITING,
    ShiftFigures,
)
from swarm_consensus.features.tasks.protocol.execution.worker_core import WorkerCore

# A longer gap between two samples is not counted. Until a read succeeds, it is also the period.
GAP_S = 5


class ShiftLog:
    """
    One robot's figures. It writes totals, so a lost or repeated write does no harm.

    :param wall_s: the robot's wall clock. If most other robots disagree, theirs dates the figures.
    """

    def __init__(self, robot: str, store: ChargerStore, wall_s: Callable[[], float]) -> None:
        self._robot, self._store, self._wall_s = robot, store, wall_s
        self._prefix = f'{HOURS}{robot}/'
        self._now_s: int | None = None
        self._due_s = self._run_s = 0
        self._activity = ''
        # Figures without a date yet, the keys in use, and those that include what was stored.
        self._new = ShiftFigures()
        self._hours: dict[str, ShiftFigures] = {}
        self._merged: set[str] = set()
        # Offsets from the monotonic clock: the one in use, and those of the other robots.
        self._offset_s: int | None = None
        self._offsets_s: dict[str, int] = {}
        self._stamps: dict[str, int] = {}
        self._read_s = -math.inf

    def step(self, now_ns: int, worker: WorkerCore, lent: bool = False) -> None:
        """Sample the worker once a second; `lent` says that a mission has the robot."""
        before_s, now_s = self._now_s, now_ns // SECOND
        if now_s == before_s:
            return
        self._now_s = now_s
        if before_s is None:
            self._due_s = now_s + GAP_S
        elif now_s - before_s <= GAP_S:
            self._count(before_s, now_s, worker, lent)
        if now_s >= self._due_s:
            self._due_s = now_s + (PERIOD_S if self._read_s > -math.inf else GAP_S)
            if now_s - self._read_s > 1.5 * PERIOD_S:
                # The robot is cut off, and its hours still pass.
                self._date()
            self._store.read(lambda items: self._on_clocks(now_s, items), CLOCKS)

    def _count(self, before_s: int, now_s: int, worker: WorkerCore, lent: bool) -> None:
        new, at = self._new, worker.located
        activity, time_s = worker.activity(lent), now_s - before_s
        new.first, new.last = min(new.first, before_s), now_s
        if activity != self._activity:
            self._activity, self._run_s = activity, 0
            new.counts[activity] += 1
        self._run_s += time_s
        new.seconds[activity] += time_s
        new.longest[activity] = max(new.longest[activity], self._run_s)
        if activity == WAITING and not isinstance(at, str) and math.isfinite(at.x_m + at.y_m):
            new.places[round(at.x_m), round(at.y_m)] += time_s
        while worker.outcomes:
            new.counts[worker.outcomes.popleft().value] += 1

    def _on_clocks(self, now_s: int, items: Sequence[Item]) -> None:
        wall_s, own_key = max(0, int(self._wall_s())), CLOCKS + self._robot
        self._store.write(Put(own_key, b'%d' % wall_s))
        stamps = {x.key: int(x.value[:11]) for x in items if x.value.isdigit() and x.key != own_key}
        # Only a stamp that has changed since a recent read tells the time.
        if now_s - self._read_s < 1.5 * PERIOD_S:
            for key, stamp in stamps.items() - self._stamps.items():
                self._offsets_s[key] = stamp + PERIOD_S // 2 - now_s
            votes = [wall_s - now_s, *self._offsets_s.values()]
            agreeing = sum(abs(each - votes[0]) <= TOLERANCE_S for each in votes)
            self._offset_s = votes[0] if 2 * agreeing >= len(votes) else median_low(votes)
        self._read_s, self._stamps, self._due_s = now_s, stamps, now_s + PERIOD_S
        self._date()
        self._store.read(self._on_hours, self._prefix)

    def _date(self) -> None:
        """Move the new figures to their hour."""
        new = self._new
        if self._offset_s is None or not new.seconds:
            return
        new.first, new.last = (max(0, each + self._offset_s) for each in (new.first, new.last))
        key = f'{self._prefix}{(new.first + new.last) // 2 // HOUR_S}'
        self._hours[key] = hour = self._hours.pop(key, ShiftFigures())
        hour.add(new)
        self._new = ShiftFigures()
        self._hours = dict([*self._hours.items()][-HOURS_KEPT - 1 :])
        self._merged &= self._hours.keys()

    def _on_hours(self, items: Sequence[Item]) -> None:
        stored = {each.key: each for each in sorted(items, key=lambda each: each.modified_index)}
        for key, hour in list(self._hours.items()):
            item = stored.get(key)
            if key not in self._merged and item and (old := ShiftFigures.decoded(item.value)):
                hour.add(old)
            self._merged.add(key)
            if item and item.value == hour.encoded():
                del self._hours[key]
                self._merged.remove(key)
            else:
                same = Expected(modified_index=item.modified_index if item else 0)
                self._store.write(Put(key, hour.encoded(), 0, same))
        # The order of the log decides what is old, so a wrong clock cannot delete the rest.
        for key in [*{**stored, **self._hours}][: -HOURS_KEPT - 1]:
            self._store.write(Delete(key))
