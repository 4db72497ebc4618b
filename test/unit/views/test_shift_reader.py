"""The shift says what the record of work lacks."""

import asyncio
from collections import Counter
from datetime import UTC, datetime
from unittest.mock import AsyncMock

from swarm_consensus.features.fleet.tasks.shift.protocol.figures import HOURS, ShiftFigures
from swarm_consensus.views.history.reader import EventLogError
from swarm_consensus.views.live.shift_reader import StoredShift, shift_summary
from swarm_consensus.views.work_record.documents import (
    HistoryGap,
    HistoryRow,
    OrderTotals,
    WorkHistory,
)

START = datetime(2026, 1, 5, 6, tzinfo=UTC)
START_S = int(START.timestamp())
FIGURES = ShiftFigures(START_S, START_S + 60, Counter(working=60), Counter(done=7))
STORED = StoredShift([(f'{HOURS}a/{START_S // 3600}', FIGURES.encoded())], START_S + 60, ['a'], ())


def test_only_ended_orders_count_and_gaps_become_notes():
    rows = [
        HistoryRow(time=START, kind='order', name='a', status='FAILED', ended_at=START),
        HistoryRow(time=START, kind='order', name='b', status='OPEN'),
        HistoryRow(time=START, kind='finding', name='c', status='CLEARED', ended_at=START),
    ]
    gaps = [HistoryGap(None, START, 'all were off')]
    history = WorkHistory(
        items=rows, totals=OrderTotals.of(rows), gaps=gaps, kept_since=START, read_from=['a']
    )
    read = AsyncMock(return_value=history)
    summary = asyncio.run(shift_summary(STORED, 2, read))
    read.assert_awaited_once_with(START_S - 2 * 3600)
    assert (summary.total.done, summary.total.orders.failed) == (0, 1)
    assert summary.notes == ('orders may be missing until 2026-01-05 06:00 UTC: all were off',)


def test_counts_of_the_workers_are_named_as_such_without_a_record():
    summary = asyncio.run(shift_summary(STORED, 2, AsyncMock(side_effect=EventLogError('none'))))
    assert (summary.total.done, summary.total.orders) == (7, None)
    assert summary.notes[0].startswith('"done" is the count of the workers')
    assert 'cancelled' not in summary.lines()[1]
