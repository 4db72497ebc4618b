"""The open tasks as arrays, used for scoring."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import ArrayLike, NDArray

from swarm_consensus.features.fleet.tasks.protocol.allocation.distances import (
    STRAIGHT,
    DistanceRow,
    TaskDistances,
    end_position,
    position,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.errors import AllocationError
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import (
    PlannedTask,
    Task,
    Worker,
)

Floats = NDArray[np.float64]
Flags = NDArray[np.bool_]
Indexes = NDArray[np.intp]
# For each task of a changed field, its index before the change; -1 if it is new or replaced.
Origins = Indexes

_NEVER_S = np.inf

# The rows of the table that has one column for each task; `_column` fills them in this order.
_START_M = slice(0, 3)
_WORK = 3
_WORTH = 4
_OPENS_S = 5
_CLOSES_S = 6
_DEADLINE_S = 7
_END_M = slice(8, 11)
_RANK = 11
# NaN until it is measured.
_TRIP_M = 12
_ROBOTS = 13
_ROW_COUNT = 14


class _Places(Mapping[str, int]):
    """Indexes of sorted names. Unlike a dict, it needs no rebuilding when the indexes shift."""

    def __init__(self, names: Sequence[str]) -> None:
        self._names = names

    def __getitem__(self, name: str) -> int:
        if name not in self:
            raise KeyError(name)
        return bisect_left(self._names, name)

    def __contains__(self, name: Any) -> bool:
        place = bisect_left(self._names, name)
        return place < len(self._names) and self._names[place] == name

    def __iter__(self) -> Iterator[str]:
        return iter(self._names)

    def __len__(self) -> int:
        return len(self._names)


class OpenTasks:
    """
    Open tasks sorted by name; scoring identifies a task by its index.

    :param tasks: the tasks, with unique names.
    :param distances: measures distances on first use, which may raise `DistancesPending`.
    :ivar places: task index by name.
    :ivar position_m: one (x, y, z) row per task.
    :ivar opens_s: earliest start of the work; this and the other times are in s on the task clock.
    :raises AllocationError: a task name is duplicated.
    """

    def __init__(self, tasks: Iterable[Task], distances: TaskDistances = STRAIGHT) -> None:
        self.distances = distances
        ordered = sorted(tasks, key=lambda task: task.task)
        names = [task.task for task in ordered]
        if len(set(names)) != len(names):
            raise AllocationError('two tasks have the same name')
        self._fill(ordered, names, _columns(ordered))

    def _fill(self, tasks: Sequence[Task], names: Sequence[str], columns: Floats) -> None:
        self.tasks = tasks
        self.names = names
        self._columns = columns
        self.places: Mapping[str, int] = _Places(names)
        self.position_m: Floats = columns[_START_M].T
        self.work: Floats = columns[_WORK]
        self.worth: Floats = columns[_WORTH]
        self.opens_s: Floats = columns[_OPENS_S]
        self.closes_s: Floats = columns[_CLOSES_S]
        self.deadline_s: Floats = columns[_DEADLINE_S]
        self._end_m: Floats = columns[_END_M].T
        self.rank: Floats = columns[_RANK]
        self.needs_team: Flags = columns[_ROBOTS] > 1
        self._from_task: dict[int, Floats] = {}
        self._to_task: dict[int, Floats] = {}

    def changed(self, changes: Mapping[str, Task | None]) -> tuple[OpenTasks, Origins]:
        """
        Return the field after some changes; unchanged tasks are copied in blocks.

        :param changes: the new task for each name; None removes the name.
        """
        tasks: list[Task] = []
        names: list[str] = []
        added: list[Task] = []
        origins = np.full(len(self) + len(changes), -1, np.intp)

        def keep(start: int, end: int) -> None:
            if start < end:
                origins[len(names) : len(names) + end - start] = np.arange(start, end)
                tasks.extend(self.tasks[start:end])
                names.extend(self.names[start:end])

        start = 0
        for name in sorted(changes):
            place = bisect_left(self.names, name, start)
            keep(start, place)
            existed = place < len(self) and self.names[place] == name
            start = place + 1 if existed else place
            if (task := changes[name]) is not None:
                tasks.append(task)
                names.append(name)
                added.append(task)
        keep(start, len(self))
        origins = origins[: len(names)]
        field = OpenTasks((), self.distances)
        field._fill(tasks, names, carried_over(self._columns, origins, _columns(added)))
        return field, origins

    def forget_distances(self) -> None:
        """Measure all distances again when they are next used."""
        self._columns[_TRIP_M] = np.nan
        self._from_task = {}
        self._to_task = {}
        for name in ('trip_m', 'from_point', '_to_point'):
            vars(self).pop(name, None)

    def __len__(self) -> int:
        return len(self.tasks)

    @cached_property
    def trip_m(self) -> Floats:
        """The distance from the start of each task to its end."""
        trips: Floats = self._columns[_TRIP_M]
        trips[(self.position_m == self._end_m).all(axis=1)] = 0.0
        for place in np.flatnonzero(np.isnan(trips)).tolist():
            trips[place] = self.distances.trip_m(self.tasks[place])
        return trips

    @cached_property
    def from_point(self) -> DistanceRow:
        """The function that returns the distances in m from a point to the starts of all tasks."""
        return self.distances.rows(self.position_m, inbound=False)

    @cached_property
    def _to_point(self) -> DistanceRow:
        return self.distances.rows(self._end_m, inbound=True)

    def from_task(self, place: int) -> Floats:
        """Return the distances in m from the end of one task to the starts of all."""
        if place not in self._from_task:
            self._from_task[place] = self.from_point(end_position(self.tasks[place]))
        return self._from_task[place]

    def to_task(self, place: int) -> Floats:
        """Return the distances in m from the ends of all tasks to the start of one."""
        if place not in self._to_task:
            self._to_task[place] = self._to_point(position(self.tasks[place]))
        return self._to_task[place]

    def suited(self, worker: Worker) -> Flags:
        """Return which tasks a robot can do, regardless of its position."""
        return np.array([worker.suits(task) for task in self.tasks], bool)


def carried_over(values: NDArray[Any], origins: Origins, new: ArrayLike) -> NDArray[Any]:
    """Return per-task values (the last axis) for a changed field; `new` is for its new tasks."""
    result: NDArray[Any]
    if values.shape[-1]:
        result = values.take(origins, axis=-1)
    else:
        result = np.empty((*values.shape[:-1], len(origins)), values.dtype)
    result[..., np.flatnonzero(origins < 0)] = new
    return result


def _columns(tasks: Sequence[Task]) -> Floats:
    """Return one column of numbers per task."""
    return np.array([_column(task) for task in tasks], float).reshape(-1, _ROW_COUNT).T.copy()


def _column(task: Task) -> list[float]:
    return [
        *position(task),
        task.work,
        task.worth,
        task.opens_ms * 1e-3,
        _end_s(task.closes_ms),
        _end_s(task.deadline_ms),
        *end_position(task),
        task.rank if isinstance(task, PlannedTask) else 0,
        np.nan,
        task.robots,
    ]


def _end_s(time_ms: int) -> float:
    return time_ms * 1e-3 if time_ms else _NEVER_S
