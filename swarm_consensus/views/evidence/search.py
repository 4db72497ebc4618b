"""Bounded backward search in a robot's stream."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from swarm_consensus.views.history.reader import EventLogError, EventLogReader, LoggedRecord

# Limits what one click can cost a robot: about 2 MB.
RECORDS_MAX = 3_000
# The first page is small, because most searches are for something recent.
PAGE_FIRST, PAGE_MAX = 20, 500


class NotRecordedError(EventLogError):
    """A stream was read, but the searched part lacks the record."""


async def newest(
    reader: EventLogReader,
    robot: str,
    stream: str,
    matches: Callable[[LoggedRecord], Any],
    before_s: float | None = None,
) -> LoggedRecord:
    """
    Return the newest matching record that was written before a time.

    :raises NotRecordedError: there is none among the searched records.
    :raises EventLogError: the stream cannot be read.
    """
    span = await reader.before(robot, stream, time_s=before_s, count=PAGE_FIRST)
    count, searched, damaged = PAGE_FIRST, 0, 0
    while True:
        for record in reversed(span.records):
            if matches(record):
                return record
        searched, damaged = searched + count, damaged + span.damaged
        if span.first <= span.start or searched >= RECORDS_MAX:
            break
        count = min(5 * count, PAGE_MAX)
        span = await reader.before(robot, stream, offset=span.first, count=count)
    problem = f"the stream '{stream}' has no matching record"
    if span.first > span.start:
        problem += f' among the {searched} that were searched'
    elif span.start:
        problem += ', and older records have expired'
    raise NotRecordedError(f'{problem}; {damaged} records are damaged' if damaged else problem)
