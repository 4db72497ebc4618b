"""
The ranks by which robots choose among open tasks: priorities, age, and turns of lower priorities.

Ranks follow from the replicated state alone, so they are equal on all robots and survive restarts.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
import heapq

from swarm_consensus.features.fleet.tasks.protocol.book import TaskBook
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord

# A task gets a turn after this many tasks of a higher priority went ahead of it.
TURN_AFTER = 4
# The rank of a task that has a turn. It stays above all priorities after a log index is subtracted,
# and is exact as a float.
TURN_RANK = 2**53
# A robot gives way to urgent routes only during this first part of its task or step.
GIVE_WAY_MS = 120_000


def priority_of(book: TaskBook, name: str) -> int:
    """Return the priority of a task; 0 if it has none."""
    return book.itineraries[name].priority if name in book.itineraries else 0


def task_ranks(
    book: TaskBook, names: Iterable[str], now_ms: int, aging_ms: int = 0
) -> dict[str, float]:
    """
    Return the ranks above 0 of the tasks that robots bid for.

    A task that opens later has no rank yet, since its robot would stay idle until then. A name that
    is not in the book is a mission's search for a robot, and ranks with the highest priority.

    :param aging_ms: a task's rank rises with each full period of this length that it has waited,
        but stays below the next priority. All ranks change at the same committed times.
    """

    def aged(record: TaskRecord) -> float:
        """Return the part of a rank that comes from waiting; it is below 1."""
        if not aging_ms:
            return 0.0
        since_ms = max(record.added_ms, record.task.opens_ms)
        periods = now_ms // aging_ms - since_ms // aging_ms - 1
        return periods / (periods + 1) if periods > 0 else 0.0

    waiting: dict[int, list[TaskRecord]] = {}
    searches = []
    live = book.live
    for name in names:
        if (record := live.get(name)) is None:
            searches.append(name)
        elif record.task.opens_ms <= now_ms:
            waiting.setdefault(priority_of(book, name), []).append(record)
    highest = max(waiting, default=0)
    top_rank = highest + max(map(aged, waiting.get(highest, ())), default=0.0)
    if not top_rank:
        return {}
    ranks = dict.fromkeys(searches, top_rank)
    # The retries of a task that keeps failing must not use up all turns.
    held = [each for each in book.held() if not each.failures]
    held.sort(key=_served_at, reverse=True)
    for priority, records in waiting.items():
        before = _turn_before(book, held, priority, highest) if priority < highest else 0
        for each in records:
            if each.added_index < before:
                ranks[each.name] = TURN_RANK - each.added_index
            elif rank := priority + aged(each):
                ranks[each.name] = rank
    return ranks


def _served_at(record: TaskRecord) -> int:
    """Return the log index of a task's end, or else of its award."""
    return record.changed_index if record.status.ended else record.award


def _turn_before(book: TaskBook, held: Sequence[TaskRecord], priority: int, highest: int) -> int:
    """
    Return a log index: the waiting tasks of `priority` that were added before it have a turn.

    :param held: the tasks that robots hold, latest award first.
    :param highest: the highest priority among the waiting tasks.
    :returns: 0 if fewer than TURN_AFTER tasks of a higher priority were served.
    """
    went_ahead = 0
    before_index = TURN_RANK
    for record in heapq.merge(held, book.newest_ended(), key=_served_at, reverse=True):
        if not record.robots:
            # The task ended without an award.
            continue
        served_priority = priority_of(book, record.name)
        if served_priority < highest:
            # This task has used the turn of all tasks that were added after it.
            before_index = min(before_index, record.added_index)
        if served_priority > priority:
            went_ahead += 1
            if went_ahead == TURN_AFTER:
                return min(before_index, _served_at(record))
    return 0


def giving_way(book: TaskBook, robot: str, now_ms: int) -> tuple[str, ...]:
    """Return the robots whose planned routes this robot may delay for its task."""

    def urgency(holder: str) -> int:
        return max((priority_of(book, name) for name in book.tasks_of(holder)), default=0)

    def began_recently(holder: str) -> bool:
        records = [book.live[name] for name in book.tasks_of(holder)]
        return any(now_ms - record.changed_ms < GIVE_WAY_MS for record in records)

    own = urgency(robot)
    return tuple(
        other
        for other in sorted(book.robots_on_duty)
        if urgency(other) < own and began_recently(other)
    )
