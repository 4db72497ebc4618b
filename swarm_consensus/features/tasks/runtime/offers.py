"""
The tasks for which one robot may bid.

The bidder gets each open task of the book, unless a robot has its load or its group blocks it, and
each search of a mission for a robot. Each has its current rank (protocol/priorities.py). A task
that a robot could not do is reserved for the robots that the roster prefers.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import asdict, replace
import math

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.features.tasks.protocol.allocation.bidder import Bidder
from swarm_consensus.features.tasks.protocol.allocation.values import (
    NUMBER_MAX,
    SPARE_TIME,
    PlannedTask,
    ReservedTask,
    Task,
)
from swarm_consensus.features.tasks.protocol.priorities import priority_of, task_ranks
from swarm_consensus.features.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.tasks.runtime.robot_searches import RobotSearches
from swarm_consensus.features.tasks.settings import TaskSettings

# Factor on the worth of a task that other robots retry. It goes first, because its result shows
# whether the robot that could not do it is broken.
RETRY_WORTH = 10.0
# Spare-time tasks rank below all others, whose ranks are at least 0.
SPARE_TIME_RANK = -1


class TaskOffers:
    """Keeps the bidder's tasks equal to those for which robots may bid."""

    def __init__(self, core: Core, bidder: Bidder) -> None:
        self._state = core.state
        self._searches = core.shared(RobotSearches)
        self._aging_ms = core.config.of(TaskSettings).aging_ns // MILLISECOND
        self._bidder = bidder
        # The ranks above 0 that the bidder has, by task.
        self._ranks: dict[str, float] = {}
        # Committed time at which the ranks are computed again; 0 after a task has changed.
        self._ranks_due_ms: float = 0
        # Includes all of the bidder's tasks that have a priority. Without those and without aging,
        # no ranks are computed.
        self._urgent: set[str] = set()
        # Tasks that the bidder has as a `ReservedTask`.
        self._reserved: set[str] = set()
        # The log index at which `_reserved` was computed; None after a task has changed.
        self._reserved_index: int | None = None

    def update(self, records: Iterable[TaskRecord], own: Collection[str]) -> Collection[Task]:
        """
        Pass changed tasks to the bidder, and return those for which robots may bid.

        :param own: the changed tasks that this robot holds.
        """
        book = self._state.tasks
        # The last record of each task counts, in the order of those last records.
        latest: dict[str, TaskRecord] = {}
        groups: set[str] = set()
        for record in records:
            latest.pop(record.name, None)
            latest[record.name] = record
            if record.task.group:
                groups.add(record.task.group)
        if groups:
            # A change can block or unblock the other open tasks of its group.
            for record in book.live.values():
                if record.task.group in groups and record.status is TaskStatus.OPEN:
                    latest[record.name] = record
        opened = {name: book.planned(each) for name, each in latest.items() if self._offered(each)}
        self._bidder.drop_tasks([name for name in latest if name not in opened], own)
        self._bidder.add_tasks(map(self._ranked, opened.values()))
        self._urgent.update(name for name in opened if priority_of(book, name))
        self._ranks_due_ms = 0
        self._reserved_index = None
        return opened.values()

    def update_searches(self) -> None:
        """Pass the new and the ended searches of missions to the bidder."""
        ended, new = self._searches.changes()
        if ended:
            self._bidder.drop_tasks(ended)
        if new:
            self._bidder.add_tasks(map(self._ranked, new))
            if self._ranks:
                self._update_ranks()

    def refresh(self) -> None:
        """Update the ranks and the reservations, if the log may have changed them."""
        if self._state.keyvalue.leases.time_ms >= self._ranks_due_ms:
            self._update_ranks()
        if self._reserved_index != self._state.index:
            self._reserved_index = self._state.index
            self._update_reservations()

    def _offered(self, record: TaskRecord) -> bool:
        """Return whether robots may bid for a task."""
        book = self._state.tasks
        return (
            record.status is TaskStatus.OPEN
            and not book.carried(record.name)
            and not book.blocked(record.task)
        )

    def _update_reservations(self) -> None:
        """Reserve the contested tasks for the preferred robots, and end the other reservations."""
        book = self._state.tasks
        roster = self._state.roster
        now_ms = self._state.keyvalue.leases.time_ms
        contested = roster.contested()
        reserved = set()
        for name in sorted(contested | self._reserved):
            record = book.live.get(name)
            if record is None or name not in self._bidder.tasks:
                continue
            task = book.planned(record)
            if name in contested:
                preferred = roster.preferred(book, record, now_ms, self._bidder.distances)
                if preferred:
                    task = replace(task, worth=min(task.worth * RETRY_WORTH, NUMBER_MAX))
                    task = ReservedTask(**asdict(task), only=preferred)
                    reserved.add(name)
            self._bidder.add_tasks([self._ranked(task)])
        self._reserved = reserved

    def _update_ranks(self) -> None:
        """Compute the ranks, and pass the tasks whose rank has changed to the bidder."""
        tasks = self._bidder.tasks
        before = self._ranks
        self._urgent = {name for name in self._urgent if name in tasks}
        if self._urgent or self._aging_ms:
            now_ms = self._state.keyvalue.leases.time_ms
            self._ranks = task_ranks(self._state.tasks, tasks, now_ms, self._aging_ms)
            self._ranks_due_ms = self._next_rank_change_ms(now_ms)
        else:
            self._ranks = {}
            self._ranks_due_ms = math.inf
        changed = {name for name, _ in before.items() ^ self._ranks.items() if name in tasks}
        self._bidder.add_tasks([self._ranked(tasks[name]) for name in sorted(changed)])

    def _next_rank_change_ms(self, now_ms: int) -> float:
        """Return when the next task opens or the next period of aging begins; inf for never."""
        times_ms = [record.task.opens_ms for record in self._state.tasks.live.values()]
        if self._aging_ms:
            times_ms.append((now_ms // self._aging_ms + 1) * self._aging_ms)
        return min((time_ms for time_ms in times_ms if time_ms > now_ms), default=math.inf)

    def _ranked(self, task: Task) -> Task:
        """Return a task with its current rank."""
        rank = self._ranks.get(task.task, 0)
        if task.group.startswith(SPARE_TIME):
            rank = SPARE_TIME_RANK
        if isinstance(task, PlannedTask):
            return replace(task, rank=rank)
        return PlannedTask(**asdict(task), rank=rank) if rank else task
