"""
The dates of tasks, and the correction of their limits. docs/wire.md specifies the rules.

The task book counts committed time, which pauses while there is no leader. So after a night without
power, a limit would come a night too late. The leader then commits the wall clock, and the limits
move forward. They never move back, so clocks that were never set delay no task.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.book import TaskBook
from swarm_consensus.features.fleet.tasks.protocol.operations import TaskLimits
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord

# The first format that has dates.
DATES_FORMAT = 34
# Part of the state machine: a limit that is later than its date by at most this much stays.
TOLERANCE_MS = 5_000

_DateMs = Annotated[int, Bounds(maximum=2**53)]


@value
class TaskDates:
    """The limits of a task that were given as dates, in ms since 1970; 0 for the others."""

    opens_ms: _DateMs = 0
    closes_ms: _DateMs = 0
    deadline_ms: _DateMs = 0


@value
class DatedTask:
    """Row with the dates of the task that the entry `added_index` has added."""

    task: str
    added_index: int
    dates: TaskDates

    def live_in(self, book: TaskBook) -> TaskRecord | None:
        """Return the task, unless it has ended."""
        record = book.live.get(self.task)
        return record if record and record.added_index == self.added_index else None


def corrected_limits(
    rows: Mapping[str, DatedTask], book: TaskBook, now_ms: int, clock_ms: int
) -> Iterator[TaskLimits]:
    """Yield the limits of the tasks that are late when `now_ms` is the wall clock's `clock_ms`."""

    def corrected(limit_ms: int, date_ms: int) -> int:
        # 0 would mean no limit.
        due_ms = max(1, now_ms + date_ms - clock_ms)
        is_late = date_ms and limit_ms > max(now_ms, due_ms + TOLERANCE_MS)
        return due_ms if is_late else limit_ms

    for _, row in sorted(rows.items()):
        if (record := row.live_in(book)) is None:
            continue
        task = record.task
        closes_ms = corrected(task.closes_ms, row.dates.closes_ms)
        deadline_ms = corrected(task.deadline_ms, row.dates.deadline_ms)
        # A start in seconds may now lie after an end, which no task may have.
        ends_ms = filter(None, (closes_ms, deadline_ms))
        opens_ms = min([corrected(task.opens_ms, row.dates.opens_ms), *ends_ms])
        if (opens_ms, closes_ms, deadline_ms) != (task.opens_ms, task.closes_ms, task.deadline_ms):
            yield TaskLimits(task.task, opens_ms, closes_ms, deadline_ms)
