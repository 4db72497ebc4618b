"""
Keeps a copy of one robot's tasks or missions, from complete reads and the events between them.

Robots report no times with their tasks and missions. A line therefore has a time only if the change
arrived as an event, and that time is on the observer's clock.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
import threading
from typing import ClassVar, Generic, TypeVar

from swarm_consensus.features.fleet.tasks.client.places import load_text
from swarm_consensus.features.fleet.tasks.protocol.book import ENDED_MAX
from swarm_consensus.features.fleet.tasks.protocol.itinerary import Itinerary, LoadState
from swarm_consensus.views.values import MissionLine, TaskLine, WorkView

Line = TypeVar('Line', TaskLine, MissionLine)

_RANKS = {'NONDETERMINISTIC': 0, 'RUNNING': 1, 'STARTED': 1, 'STOPPING': 2, 'AWARDED': 3, 'OPEN': 4}


class WorkCopy(ABC, Generic[Line]):
    """
    The lines of all tasks or of all missions; thread-safe.

    :ivar changed: whether `lines()` would return something new.
    """

    # Number of ended lines that a robot keeps, if their order is known.
    _ended_max: ClassVar[int | None] = None

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._lines: dict[str, Line] = {}
        # Names with an event since the current read began; None between reads.
        self._touched: set[str] | None = None
        # A page can overtake events. These are the lines before it, for the times of those events.
        self._overtaken: dict[str, Line | None] = {}
        self._sorted: tuple[Line, ...] = ()
        self.changed = False

    def __len__(self) -> int:
        return len(self._lines)

    def begin_read(self) -> None:
        """Note that a read begins, so that its pages do not overwrite newer events."""
        with self._lock:
            self._touched = set()

    def end_read(self, found: Iterable[Line] | None) -> None:
        """Replace the lines by the result of a complete read; None means that the read failed."""
        with self._lock:
            touched, self._touched = self._touched or (), None
            if found is None:
                return
            lines = {name: self._lines[name] for name in touched if name in self._lines}
            self._overtaken = {}
            for line in found:
                name = self._name(line)
                if name not in lines or self._version(line) > self._version(lines[name]):
                    old = self._lines.get(name)
                    lines[name] = self._timed(line, old, None)
                    if old is None or self._version(line) > self._version(old):
                        self._overtaken[name] = old
            self.changed = self.changed or lines != self._lines
            self._lines = lines

    def add_event(self, line: Line, now_s: float | None) -> bool:
        """
        Apply an event, unless it is older than the line. Return whether it shows a missed event.

        :param now_s: time of the change; None if unknown.
        """
        name = self._name(line)
        with self._lock:
            old = self._lines.get(name)
            late = old is not None and self._version(line) <= self._version(old)
            timed = self._timed(line, self._overtaken.get(name, old) if late else old, now_s)
            if old is not None and self._version(line) < self._version(old):
                if name in self._overtaken:
                    self._overtaken[name] = timed
            else:
                self._overtaken.pop(name, None)
                self._lines[name] = timed
                self.changed = True
                if self._touched is not None:
                    self._touched.add(name)
            return self._touched is None and self._is_gap(line, old)

    def lines(self) -> tuple[Line, ...]:
        """Return running work first, then waiting work, then ended work with the newest first."""
        with self._lock:
            if self.changed:
                self.changed = False
                live: list[Line] = [line for line in self._lines.values() if not line.ended]
                live.sort(key=lambda line: (_RANKS[line.status], self._name(line)))
                ended: list[Line] = [line for line in self._lines.values() if line.ended]
                ended.sort(key=lambda line: (-self._recency(line), self._name(line)))
                # Robots forget their oldest ended tasks without an event.
                while self._ended_max is not None and len(ended) > self._ended_max:
                    del self._lines[self._name(ended.pop())]
                self._sorted = tuple(live + ended)
            return self._sorted

    def _timed(self, line: Line, old: Line | None, now_s: float | None) -> Line:
        if old is None or self._is_reused(line, old):
            seen = now_s is not None and self._is_first(line)
            return replace(line, added_s=now_s, since_s=now_s) if seen else line
        # During changes that were not seen, the status may have changed and changed back.
        seen = now_s is not None or self._version(line) == self._version(old)
        since_s = old.since_s if seen and old.status == line.status else now_s
        return replace(line, added_s=old.added_s, since_s=since_s)

    @abstractmethod
    def _name(self, line: Line) -> str: ...

    @abstractmethod
    def _version(self, line: Line) -> tuple[int, int]:
        """Return a value that grows with each change."""

    @abstractmethod
    def _recency(self, line: Line) -> float:
        """Return a value that is higher for lines that ended later."""

    @abstractmethod
    def _is_first(self, line: Line) -> bool:
        """Return whether this is the state right after the addition."""

    @abstractmethod
    def _is_gap(self, line: Line, old: Line | None) -> bool:
        """Return whether a change between the two states was missed."""

    def _is_reused(self, line: Line, old: Line) -> bool:
        return old.ended and self._version(line) != self._version(old)


class TaskCopy(WorkCopy[TaskLine]):
    """The tasks of one robot; each event raises the revision of its task by one."""

    _ended_max = ENDED_MAX

    def _name(self, line: TaskLine) -> str:
        return line.task

    def _version(self, line: TaskLine) -> tuple[int, int]:
        return line.index, line.revision

    def _recency(self, line: TaskLine) -> float:
        return line.index

    def _is_first(self, line: TaskLine) -> bool:
        return line.revision == 1

    def _is_gap(self, line: TaskLine, old: TaskLine | None) -> bool:
        return line.revision > (0 if old is None else old.revision) + 1


class MissionCopy(WorkCopy[MissionLine]):
    """The missions of one robot; one event may cover several steps."""

    def _name(self, line: MissionLine) -> str:
        return line.mission

    def _version(self, line: MissionLine) -> tuple[int, int]:
        return line.run, line.history_length

    def _recency(self, line: MissionLine) -> float:
        return line.since_s or 0.0

    def _is_first(self, line: MissionLine) -> bool:
        # The start, the choice of a worker, and at most one more event.
        return line.run == 1 and line.history_length <= 3

    def _is_gap(self, line: MissionLine, old: MissionLine | None) -> bool:
        # A mission that runs again was forgotten, which has no event, and its name was reused.
        return not self._is_first(line) if old is None else old.ended and not line.ended


def with_itinerary(line: TaskLine, itinerary: Itinerary | None, current: bool = True) -> TaskLine:
    """
    Return a line with the places and the load of its task.

    :param current: False if the load may have moved since the itinerary was read.
    """
    # The name of an ended task can be used again for other places.
    if itinerary is None or all(line.place_m != (p.x, p.y, p.z) for p in itinerary.places):
        return line
    first, last = itinerary.places[0], itinerary.places[-1]
    line = replace(line, place_m=(first.x, first.y, first.z), location=first.location)
    line = replace(line, priority=itinerary.priority)
    if itinerary.transport:
        line = replace(line, to_m=(last.x, last.y), destination=last.location)
    carrier = itinerary.carrier if itinerary.load is LoadState.ON_ROBOT else ''
    return replace(line, load=load_text(itinerary), carrier=carrier) if current else line


def work_view(robot: str, tasks: TaskCopy, missions: MissionCopy, problem: str = '') -> WorkView:
    """Return the snapshot of two copies, whose source is `robot`."""
    task_lines, mission_lines = tasks.lines(), missions.lines()
    return WorkView(
        robot,
        task_lines,
        mission_lines,
        problem,
        Counter(line.status for line in task_lines),
        Counter(line.status for line in mission_lines),
    )
