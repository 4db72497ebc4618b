"""
The tasks for which one robot may bid.

The bidder gets each open task of the book, unless a robot has its load or its group blocks it, and
each search of a mission for a robot. Each has its current rank (protocol/priorities.py). A task
that a robot could not do is reserved for the robots that the roster prefers.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from itertools import islice
import math

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.base.values import fields_of, replace
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.tasks.protocol.allocation.bidder import Bidder
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import (
    NUMBER_MAX,
    SPARE_TIME,
    PlannedTask,
    ReservedTask,
    Task,
)
from swarm_consensus.features.fleet.tasks.protocol.priorities import priority_of, task_ranks
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.repeats import possible_repeats
from swarm_consensus.features.fleet.tasks.runtime.robot_searches import RobotSearches
from swarm_consensus.features.fleet.tasks.settings import TaskSettings

# Factor on the worth of a task that other robots retry. It goes first, because its result shows
# whether the robot that could not do it is broken.
RETRY_WORTH = 10.0
# Spare-time tasks rank below all others, whose ranks are at least 0.
SPARE_TIME_RANK = -1
# One step passes at most this many tasks to the bidder, or a full book would stall the loop.
STEP_TASKS_MAX = 500
# With more open tasks than this, a change computes the ranks at most once in RANKING_MS.
MANY_TASKS = 2000
RANKING_MS = 1000


class TaskOffers:
    """Keeps the bidder's tasks equal to those for which robots may bid."""

    def __init__(self, core: Core, bidder: Bidder) -> None:
        self._state = with_tasks(core.state)
        self._searches = core.shared(RobotSearches)
        self._aging_ms = core.config.of(TaskSettings).aging_ns // MILLISECOND
        self._bidder = bidder
        # The ranks above 0 that the bidder has, by task.
        self._ranks: dict[str, float] = {}
        # Committed time at which the ranks are computed again, and at which they last were.
        self._ranks_due_ms: float = 0
        self._ranked_ms = 0
        # Includes all of the bidder's tasks that have a priority. Without those and without aging,
        # no ranks are computed.
        self._urgent: set[str] = set()
        # Tasks that the bidder has as a `ReservedTask`.
        self._reserved: set[str] = set()
        # The log index at which `_reserved` was computed; None after a task has changed.
        self._reserved_index: int | None = None
        # The transports that are not offered until a person has checked their loads.
        self._repeats: frozenset[str] = frozenset()
        # The first order of each group when its tasks were last offered.
        self._first_orders: dict[str, int] = {}
        # The tasks that later steps must offer, and those whose new rank they must pass on.
        self._deferred: dict[str, None] = {}
        self._reranked: list[str] = []

    @property
    def complete(self) -> bool:
        """Whether the bidder has all tasks with their ranks."""
        return not (self._deferred or self._reranked)

    @property
    def _has_many(self) -> bool:
        return len(self._bidder.tasks) > MANY_TASKS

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
        for group in sorted(groups):
            latest.update((name, book.live[name]) for name in self._blocked_or_unblocked(group))
        for name, record in list(islice(latest.items(), STEP_TASKS_MAX, None)):
            if record.status is TaskStatus.OPEN:
                self._deferred[name] = None
                del latest[name]
        opened = {name: book.planned(each) for name, each in latest.items() if self._offered(each)}
        self._bidder.drop_tasks([name for name in latest if name not in opened], own)
        urgent = [name for name in opened if priority_of(book, name)]
        self._urgent.update(urgent)
        if self._has_many:
            # A new task ranks by its priority until the ranks are computed.
            self._ranks.update({x: priority_of(book, x) for x in urgent if not opened[x].opens_ms})
        self._bidder.add_tasks(map(self._ranked, opened.values()))
        self._ranks_due_ms = self._ranked_ms + RANKING_MS if self._has_many else 0
        self._reserved_index = None
        return opened.values()

    def _blocked_or_unblocked(self, group: str) -> Iterator[str]:
        """Yield the tasks of the group's old and new first order, if that has changed."""
        groups = self._state.tasks.groups
        before = self._first_orders.pop(group, None)
        now = groups.first_order(group)
        if now is not None:
            self._first_orders[group] = now
        if now != before:
            for order in (before, now):
                yield from () if order is None else groups.names(group, order)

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
        if (repeats := possible_repeats(self._state)) != self._repeats:
            self._deferred.update(dict.fromkeys(sorted(repeats ^ self._repeats)))
            self._repeats = repeats
        if self._deferred:
            self._offer_deferred()
        if self._reranked:
            self._pass_ranks()
        elif not self._deferred and self._state.keyvalue.leases.time_ms >= self._ranks_due_ms:
            self._update_ranks()
        if self._reserved_index != self._state.index:
            self._reserved_index = self._state.index
            self._update_reservations()

    def _offer_deferred(self) -> None:
        names = list(islice(self._deferred, STEP_TASKS_MAX))
        for name in names:
            del self._deferred[name]
        live = self._state.tasks.live
        self.update([live[name] for name in names if name in live], own=())

    def _offered(self, record: TaskRecord) -> bool:
        """Return whether robots may bid for a task."""
        book = self._state.tasks
        return (
            record.status is TaskStatus.OPEN
            and not book.carried(record.name)
            and record.name not in self._repeats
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
                    task = ReservedTask(**fields_of(task), only=preferred)
                    reserved.add(name)
            self._bidder.add_tasks([self._ranked(task)])
        self._reserved = reserved

    def _update_ranks(self) -> None:
        """Compute the ranks, and pass the tasks whose rank has changed to the bidder."""
        tasks = self._bidder.tasks
        before = self._ranks
        self._urgent.intersection_update(tasks)
        if self._urgent or self._aging_ms:
            now_ms = self._state.keyvalue.leases.time_ms
            self._ranked_ms = now_ms
            self._ranks = task_ranks(self._state.tasks, tasks, now_ms, self._aging_ms)
            self._ranks_due_ms = self._next_rank_change_ms(now_ms)
        else:
            self._ranks = {}
            self._ranks_due_ms = math.inf
        self._reranked += [name for name, rank in self._ranks.items() if before.get(name) != rank]
        self._reranked += [name for name in before if name not in self._ranks]
        if not self._has_many:
            self._pass_ranks()

    def _pass_ranks(self) -> None:
        tasks = self._bidder.tasks
        names = self._reranked[:STEP_TASKS_MAX]
        del self._reranked[:STEP_TASKS_MAX]
        self._bidder.add_tasks([self._ranked(tasks[name]) for name in names if name in tasks])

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
        return PlannedTask(**fields_of(task), rank=rank) if rank else task
