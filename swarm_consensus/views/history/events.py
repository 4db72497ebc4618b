"""Pages of events, merged from one robot's built-in streams, newest first."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from swarm_consensus.core.base.confidence import format_confidence_percent
from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.estimates import parse_estimates
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.features.fleet.work_record.entries import RELEASE_STOP, AnyEntry, ControlEntry
from swarm_consensus.views.answer_text import INTERVAL
from swarm_consensus.views.evidence.ids import DecisionId
from swarm_consensus.views.history.reader import WRITE_DELAY_S, EventLogError, EventLogReader
from swarm_consensus.views.history.records import (
    MEMBER_EVENTS,
    MISSION_STATUSES,
    TASK_STATUSES,
    LoggedDecision,
    LoggedMember,
    LoggedMission,
    LoggedObject,
    LoggedStop,
    LoggedTask,
    TimedRecord,
    name_of,
    validated,
)
from swarm_consensus.views.history.sources import HistoryNote, HistorySource

PAGE_EVENTS = 50
# Records of each stream that one page examines, however few of them match.
SCAN_RECORDS = 300
TEXT_CHARACTERS_MAX = 200


@value
class EventSummary:
    """
    The words for a record.

    :param sheet: kind of the detail sheet that `id` opens; '' if there is none.
    """

    name: str
    status: str
    text: str
    sheet: str = ''
    id: str = ''


@value
class PastEvent:
    """A line of the list; `time_s` is on the dashboard's clock."""

    stream: str
    offset: int
    time_s: float
    summary: EventSummary


@value
class PastEventPage:
    """
    Events, newest first.

    :param older: for each stream, the offset before which the next page reads; None at the end.
    :param searched_s: time of the oldest record that was examined.
    """

    robot: str
    events: tuple[PastEvent, ...]
    older: dict[str, int] | None
    searched_s: float | None
    notes: tuple[HistoryNote, ...]


def _words(*parts: str) -> str:
    text = '; '.join(filter(None, parts))
    return text if len(text) <= TEXT_CHARACTERS_MAX else f'{text[:TEXT_CHARACTERS_MAX]}…'


def _decision(record: TimedRecord[LoggedDecision], robot: str) -> EventSummary:
    each = record.fields
    level = record.fields.level.name.lower()
    sure = format_confidence_percent(each.confidence) if each.robots else 'proposed'
    if each.robots and parse_estimates(each.choice):
        sure = INTERVAL
    answer = f'{each.choice} ({sure})'
    name = DecisionId(int(record.time_s * MS_PER_S), robot, level, each.revision, each.subject)
    text = _words(answer if each.status.answered else '', level, each.reason)
    return EventSummary(each.subject, each.status.name, text, 'decision', str(name))


def _task(record: TimedRecord[LoggedTask], _robot: str) -> EventSummary:
    each = record.fields
    text = _words(', '.join(each.holders or each.robots), each.reason)
    return EventSummary(each.task, name_of(each.status, TASK_STATUSES), text, 'task', each.task)


def _mission(record: TimedRecord[LoggedMission], _robot: str) -> EventSummary:
    each = record.fields
    text = _words(each.name, each.worker and f'on {each.worker}', *each.under_way, each.reason)
    status = name_of(each.status, MISSION_STATUSES)
    return EventSummary(each.mission, status, text, 'mission', each.mission)


def _object(record: TimedRecord[LoggedObject], _robot: str) -> EventSummary:
    each = record.fields
    label, probability = each.likeliest
    x, y, _ = each.position
    doubt = '' if each.status == Status.DECIDED else 'not decided'
    sure = format_confidence_percent(probability)
    text = _words(f'{label} ({sure}) at {x:.1f}, {y:.1f} m', doubt)
    return EventSummary(each.id, each.event.upper(), text, 'object', each.id)


def _member(record: TimedRecord[LoggedMember], _robot: str) -> EventSummary:
    each = record.fields
    text = _words(each.accuser and f'not reached by {each.accuser}')
    return EventSummary(each.robot, name_of(each.event, MEMBER_EVENTS), text, 'robot', each.robot)


def _stop(record: TimedRecord[LoggedStop], robot: str) -> EventSummary:
    return EventSummary(record.fields.stop, record.fields.event.upper(), f'as known to {robot}')


def _control(record: TimedRecord[AnyEntry], _robot: str) -> EventSummary | None:
    each = record.fields
    # The other streams have the orders and the stops.
    if not isinstance(each, ControlEntry) or each.action == RELEASE_STOP:
        return None
    return EventSummary(each.name or 'all robots', each.action, _words(each.at, each.reason))


LISTED_STREAMS: Mapping[str, tuple[Any, Callable[[Any, str], EventSummary | None]]] = {
    'decisions': (LoggedDecision, _decision),
    'tasks': (LoggedTask, _task),
    'missions': (LoggedMission, _mission),
    'objects': (LoggedObject, _object),
    'members': (LoggedMember, _member),
    'stops': (LoggedStop, _stop),
    'work_record': (AnyEntry, _control),
}


@dataclass(slots=True)
class _Scan:
    """The records of a stream that a page has not examined yet, oldest first."""

    stream: str
    records: list[TimedRecord[Any]]
    first: int
    has_older: bool
    repeats: set[int]

    @property
    def end(self) -> int:
        return self.records[-1].offset + 1 if self.records else self.first


def _repeats(records: list[TimedRecord[Any]]) -> set[int]:
    """Return the offsets of fused answers that only confirm the previous one."""
    newest: dict[str, tuple[str, Status]] = {}
    found = set()
    for record in records:
        each = record.fields
        if isinstance(each, LoggedDecision) and each.level is Level.FUSED:
            if newest.get(each.subject) == (each.choice, each.status):
                found.add(record.offset)
            newest[each.subject] = each.choice, each.status
    return found


def _pop_newest(scans: Sequence[_Scan]) -> Iterator[tuple[_Scan, TimedRecord[Any]]]:
    """Remove and yield the records of all scans, newest first, each with its scan."""
    # Stop where one stream's scan ends, since its unread records may be the next in time.
    while all(each.records or not each.has_older for each in scans):
        left = [each for each in scans if each.records]
        if not left:
            return
        newest = max(left, key=lambda each: each.records[-1].time_s)
        yield newest, newest.records.pop()


def _older_offsets(scans: Sequence[_Scan]) -> dict[str, int] | None:
    """Return `PastEventPage.older` for the records that the scans have left."""
    if any(each.records or each.has_older for each in scans):
        return {each.stream: each.end for each in scans}
    return None


def _contains(summary: EventSummary, text: str) -> bool:
    words = f'{summary.name} {summary.status.replace("_", " ")} {summary.text}'
    return text.casefold() in words.casefold()


async def event_page(
    reader: EventLogReader,
    source: HistorySource,
    streams: Collection[str],
    text: str = '',
    until_s: float | None = None,
    before: Mapping[str, int] | None = None,
) -> PastEventPage:
    """
    Return the newest events of some `LISTED_STREAMS` that contain a text.

    :param until_s: leave out later events.
    :param before: `older` of the previous page.
    """
    notes: list[HistoryNote] = []
    seek_s = None if until_s is None else source.own_time(until_s) + WRITE_DELAY_S

    async def scan(stream: str) -> _Scan | None:
        offset = (before or {}).get(stream)
        try:
            span = await reader.before(
                source.robot, stream, time_s=seek_s, offset=offset, count=SCAN_RECORDS
            )
        except EventLogError as error:
            notes.append(HistoryNote(stream, f'cannot be read from {source.robot}: {error}'))
            return None
        records, invalid = validated(span, LISTED_STREAMS[stream][0])
        if invalid:
            notes.append(HistoryNote(stream, f'damaged or invalid records are left out: {invalid}'))
        return _Scan(stream, records, span.first, span.first > span.start, _repeats(records))

    # A stream that the first page could not read would begin at its end, out of order.
    wanted = [stream for stream in streams if before is None or stream in before]
    scans = [each for each in await asyncio.gather(*map(scan, wanted)) if each is not None]
    events: list[PastEvent] = []
    searched_s = None
    for origin, record in _pop_newest(scans):
        searched_s = source.shown_time(record.time_s)
        if record.offset in origin.repeats or (until_s is not None and searched_s > until_s):
            continue
        _, summarize = LISTED_STREAMS[origin.stream]
        summary = summarize(record, source.robot)
        if summary is not None and _contains(summary, text):
            events.append(PastEvent(origin.stream, record.offset, searched_s, summary))
            if len(events) == PAGE_EVENTS:
                break
    notes.sort(key=lambda note: note.about)
    return PastEventPage(
        robot=source.robot,
        events=tuple(events),
        older=_older_offsets(scans),
        searched_s=searched_s,
        notes=tuple(notes),
    )
