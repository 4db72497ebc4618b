"""Counts how a robot spends its time, and keeps the figures in the key-value store."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
import math
from typing import Protocol

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import HOUR_S, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.shift.protocol.clock import ShiftClock
from swarm_consensus.features.fleet.tasks.shift.protocol.figures import (
    CLOCKS,
    HOURS,
    HOURS_KEPT,
    WAITING,
    ShiftFigures,
)
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Expected, Item, Put

# The period at which a robot stores its clock and its figures.
PERIOD_S = 60
# A longer gap between two samples is not counted. Until a read succeeds, it is also the period.
GAP_S = 5
# The keys of a robot: its whole hours and the present one.
KEYS_KEPT = HOURS_KEPT + 1
# Only this many digits of a stored clock are read, which bounds an invalid one.
CLOCK_DIGITS_MAX = 11


@value
class ShiftSample:
    """
    What a robot has done since its previous sample.

    :param activity: one of ACTIVITIES.
    :param position: None if it is unknown.
    :param outcomes: DONE or FAILED for each task that has ended.
    """

    activity: str
    position: Point | None
    outcomes: tuple[str, ...] = ()


class ShiftStore(Protocol):
    """The key-value store of the swarm. Requests may be lost."""

    def read(self, done: Callable[[Sequence[Item]], None], prefix: str) -> None:
        """Read the keys with a prefix linearizably; call `done` only on success."""

    def write(self, change: Put | Delete) -> None:
        """Request a change."""


@dataclass
class _OpenHour:
    """
    The figures of an hour that the store does not have yet.

    :param merged: whether they include what the store had for this hour before.
    """

    figures: ShiftFigures = field(default_factory=ShiftFigures)
    merged: bool = False


class ShiftLog:
    """
    One robot's figures. It writes totals, so a lost or repeated write does no harm.

    :param wall_s: the robot's wall clock. If most other robots disagree, theirs dates the figures.
    """

    def __init__(self, robot: str, store: ShiftStore, wall_s: Callable[[], float]) -> None:
        self._store = store
        self._wall_s = wall_s
        self._clock_key = CLOCKS + robot
        self._prefix = f'{HOURS}{robot}/'
        self._clock = ShiftClock(PERIOD_S)
        # The monotonic times of the last sample, and of the next exchange with the store.
        self._sampled_s: int | None = None
        self._due_s = 0
        # The present activity, and how long it has lasted.
        self._activity = ''
        self._activity_s = 0
        # The newest figures. Their times are monotonic until they move to `_hours`.
        self._undated = ShiftFigures()
        # By key; the hour that was changed last is at the end.
        self._hours: dict[str, _OpenHour] = {}

    def step(self, now_ns: int, sample: Callable[[], ShiftSample]) -> None:
        """Advance; `sample` is called at most once a second, and each result is counted."""
        now_s = now_ns // SECOND
        before_s = self._sampled_s
        if now_s == before_s:
            return
        self._sampled_s = now_s
        if before_s is None:
            self._due_s = now_s + GAP_S
        elif now_s - before_s <= GAP_S:
            self._count(before_s, now_s, sample())
        if now_s >= self._due_s:
            self._exchange(now_s)

    def _count(self, before_s: int, now_s: int, sample: ShiftSample) -> None:
        figures = self._undated
        activity = sample.activity
        time_s = now_s - before_s
        figures.first_s = min(figures.first_s, before_s)
        figures.last_s = now_s
        if activity != self._activity:
            self._activity = activity
            self._activity_s = 0
            figures.counts[activity] += 1
        self._activity_s += time_s
        figures.seconds[activity] += time_s
        figures.longest[activity] = max(figures.longest[activity], self._activity_s)
        if activity == WAITING and sample.position is not None:
            x_m, y_m = sample.position
            if math.isfinite(x_m + y_m):
                figures.places[round(x_m), round(y_m)] += time_s
        figures.counts.update(sample.outcomes)

    def _exchange(self, now_s: int) -> None:
        """Start the exchange with the store: first the clocks, then the robot's hours."""
        self._due_s = now_s + (GAP_S if self._clock.read_s is None else PERIOD_S)
        if self._clock.is_cut_off(now_s):
            # This read may fail too, and the figures must not pile up in one hour.
            self._date_figures()
        self._store.read(lambda items: self._on_clocks(now_s, items), CLOCKS)

    def _on_clocks(self, now_s: int, items: Sequence[Item]) -> None:
        wall_s = max(0, int(self._wall_s()))
        self._store.write(Put(self._clock_key, b'%d' % wall_s))
        stamps_s = {
            item.key: int(item.value[:CLOCK_DIGITS_MAX])
            for item in items
            if item.value.isdigit() and item.key != self._clock_key
        }
        self._clock.update(now_s, wall_s, stamps_s)
        self._due_s = now_s + PERIOD_S
        self._date_figures()
        self._store.read(self._on_hours, self._prefix)

    def _date_figures(self) -> None:
        """Move the newest figures to the hour in which their middle lies."""
        figures = self._undated
        offset_s = self._clock.offset_s
        if offset_s is None or not figures.seconds:
            return
        self._undated = ShiftFigures()
        figures.first_s = max(0, figures.first_s + offset_s)
        figures.last_s = max(0, figures.last_s + offset_s)
        middle_s = (figures.first_s + figures.last_s) // 2
        key = f'{self._prefix}{middle_s // HOUR_S}'
        hour = self._hours.pop(key, _OpenHour())
        hour.figures.add(figures)
        self._hours[key] = hour
        for old_key in list(self._hours)[:-KEYS_KEPT]:
            del self._hours[old_key]

    def _on_hours(self, items: Sequence[Item]) -> None:
        # The order of the log decides what is old, so a wrong clock cannot delete the rest.
        oldest_first = sorted(items, key=lambda item: item.modified_index)
        stored = {item.key: item for item in oldest_first}
        for key, hour in list(self._hours.items()):
            self._write_hour(key, hour, stored.get(key))
        keys = list(dict.fromkeys([*stored, *self._hours]))
        for key in keys[:-KEYS_KEPT]:
            self._store.write(Delete(key))

    def _write_hour(self, key: str, hour: _OpenHour, stored: Item | None) -> None:
        """Write the totals of an hour, or forget them once the store has them."""
        if not hour.merged and stored is not None:
            if earlier := ShiftFigures.decoded(stored.value):
                hour.figures.add(earlier)
        hour.merged = True
        encoded = hour.figures.encoded()
        if stored is not None and stored.value == encoded:
            del self._hours[key]
        else:
            unchanged = Expected(modified_index=0 if stored is None else stored.modified_index)
            self._store.write(Put(key, encoded, 0, unchanged))
