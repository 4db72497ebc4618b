"""
Finds the parts of a period that no robot has recorded.

Each robot's stream has holes, which are ranges of log indexes. A gap is a hole in all of them.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import reduce
from itertools import pairwise
import math

from swarm_consensus.features.fleet.work_record.entries import GapEntry
from swarm_consensus.views.work_record.documents import HistoryGap
from swarm_consensus.views.work_record.stream import StoredEntry, StreamSpan
from swarm_consensus.views.work_record.table import utc

EXPIRED = 'older entries are no longer kept'
NOT_RECORDED = 'the robots that were read were off, cut off, or did not keep a record'
UNREADABLE = 'entries are damaged, or come from a newer release'
BEHIND = 'the robots that were read have no quorum, so they may lack the newest changes'
DATED_LATER = 'the robots that were read were off or cut off, and have dated some changes later'
RESTORED = 'the swarm was restored or recovered, so an order may lack its end, or have a second one'


@dataclass(frozen=True, slots=True)
class Hole:
    """A robot may lack changes after the log index `low`, up to `high`."""

    low: float
    high: float
    since_s: float
    until_s: float
    reason: str


def holes_of(span: StreamSpan, *, is_current: bool) -> list[Hole]:
    """Return what a robot may lack of a period; `is_current` says whether it has a quorum."""
    holes = []
    previous = span.before
    next_offset = span.first
    for stored in span.entries:
        if reason := _reason_before(stored, previous, span, next_offset):
            holes.append(_hole(previous, stored.log_index, stored.time_s, reason))
        previous = stored
        next_offset = stored.offset + 1
    after = span.after
    until_s = math.inf if after is None else after.time_s
    if next_offset < span.end:
        holes.append(_hole(previous, math.inf, until_s, UNREADABLE))
    elif after is None:
        if not is_current:
            holes.append(_hole(previous, math.inf, until_s, BEHIND))
        elif previous is None and span.start:
            holes.append(_hole(None, math.inf, until_s, EXPIRED))
    elif reason := _reason_before(after, previous, span, after.offset):
        holes.append(_hole(previous, math.inf if after.late else after.log_index, until_s, reason))
    elif after.late:
        holes.append(_hole(previous, math.inf, until_s, DATED_LATER))
    return [hole for hole in holes if hole.low < hole.high]


def _reason_before(
    stored: StoredEntry, previous: StoredEntry | None, span: StreamSpan, next_offset: int
) -> str:
    """Return why changes may be missing before a record, or ''."""
    if previous is None and 0 < span.start == span.first:
        return EXPIRED
    if isinstance(stored.merged.entry, GapEntry):
        return NOT_RECORDED
    return UNREADABLE if stored.offset > next_offset else ''


def _hole(previous: StoredEntry | None, high: float, until_s: float, reason: str) -> Hole:
    if previous is None:
        return Hole(0, high, -math.inf, until_s, reason)
    # The changes after a late one may be as much older as that one.
    since_s = -math.inf if previous.merged.is_late else previous.merged.time_s
    # A damaged record may have had the index of the one before it.
    return Hole(previous.log_index - (reason == UNREADABLE), high, since_s, until_s, reason)


def common_gaps(holes_by_robot: Iterable[Sequence[Hole]]) -> list[HistoryGap]:
    """Return the ranges that are missing on every robot; give at least one robot."""
    return [
        _gap(hole.since_s, hole.until_s, hole.reason) for hole in reduce(_overlaps, holes_by_robot)
    ]


def _overlaps(left: Sequence[Hole], right: Sequence[Hole]) -> Sequence[Hole]:
    return [
        Hole(low, high, max(a.since_s, b.since_s), min(a.until_s, b.until_s), a.reason)
        for a in left
        for b in right
        if (low := max(a.low, b.low)) < (high := min(a.high, b.high))
    ]


def restore_gaps(spans: Iterable[StreamSpan]) -> list[HistoryGap]:
    """Return a gap for each generation that begins in the period."""
    return list({generation: gap for span in spans for generation, gap in _restores(span)}.values())


def _restores(span: StreamSpan) -> Iterator[tuple[int, HistoryGap]]:
    for previous, stored in pairwise(filter(None, (span.before, *span.entries))):
        if stored.generation != previous.generation:
            yield stored.generation, _gap(previous.time_s, stored.time_s, RESTORED)


def _gap(since_s: float, until_s: float, reason: str) -> HistoryGap:
    since = utc(since_s) if math.isfinite(since_s) else None
    until = utc(until_s) if math.isfinite(until_s) else None
    return HistoryGap(since, until, reason)
