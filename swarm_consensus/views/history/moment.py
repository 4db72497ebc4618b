"""
The map at a past time, reconstructed from the streams `positions`, `objects` and `tasks`.

These streams record changes, so the state at a time is the last record of each thing before it. A
record holds only while its robot kept running: the next record, or else the robot as it is now,
must be of the same boot. Whatever is not known is left off the map, and a note says why.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.views.fleet_map.items import ellipse
from swarm_consensus.views.history.reader import BLOCK_RECORDS, EventLogError, EventLogReader
from swarm_consensus.views.history.records import (
    TASK_STATUSES,
    LoggedObject,
    LoggedPosition,
    LoggedTask,
    TimedRecord,
    name_of,
    validated,
)
from swarm_consensus.views.history.sources import HistoryNote, HistorySource

T = TypeVar('T')

# The most records of one stream that one reconstruction examines.
RECORDS_MAX = 2_000
# Each robot costs a request for each reconstruction.
ROBOTS_MAX, ROBOTS_AT_ONCE = 50, 10
# Number of robots that are tried for the objects and for the tasks.
SOURCES_MAX = 3
_ENDED = frozenset({'DONE', 'FAILED', 'CANCELLED', 'EXPIRED'})


@dataclass(slots=True)
class PastLayer:
    """
    One kind of item of the map, by ID.

    :param robot: the robot whose stream it is from.
    :param complete: whether that robot is known to have had all of the items.
    """

    robot: str = ''
    items: dict[str, dict[str, Any]] = field(default_factory=dict)
    notes: list[HistoryNote] = field(default_factory=list)
    complete: bool = False


@dataclass(slots=True)
class _Past(Generic[T]):
    """
    The records of a stream up to a time, oldest first, and the record that follows them.

    :param next_offset: offset of the following record, or else of the end of the stream.
    :param cut: whether older records exist that were not read.
    :param expired: whether older records have been deleted.
    """

    records: list[TimedRecord[T]]
    following: TimedRecord[T] | None
    next_offset: int
    begins_s: float | None
    invalid: int
    cut: bool
    expired: bool


async def _read_back(
    reader: EventLogReader,
    source: HistorySource,
    stream: str,
    kind: type[T],
    time_s: float,
    enough: Callable[[list[TimedRecord[T]]], bool],
    count: int = BLOCK_RECORDS,
) -> _Past[T]:
    """Read backwards from a time until there are enough records, or `RECORDS_MAX`."""
    own_s = source.own_time(time_s)
    span = await reader.around(source.robot, stream, own_s, count)
    records, invalid = validated(span, kind)
    span_end = span.end
    while True:
        # Offsets give the order; times do not if the robot's clock was set back.
        end = next((n for n in range(len(records), 0, -1) if records[n - 1].time_s <= own_s), 0)
        cut = span.first > span.start
        if not cut or count >= RECORDS_MAX or enough(records[:end]):
            break
        more = min(count, RECORDS_MAX - count)
        span = await reader.before(source.robot, stream, offset=span.first, count=more)
        older, unusable = validated(span, kind)
        records, invalid, count = older + records, invalid + unusable, count + more
    begins_s = None if span.begins_s is None else source.shown_time(span.begins_s)
    following = records[end] if end < len(records) else None
    next_offset = span_end if following is None else following.offset
    return _Past(records[:end], following, next_offset, begins_s, invalid, cut, span.start > 0)


def _kept_running(past: _Past[Any], source: HistorySource) -> bool:
    """Return whether the boot that wrote the last record is known to have outlasted the time."""
    later = source if past.following is None else past.following.fields
    boot = past.records[-1].fields.incarnation
    return boot is not None and boot == later.incarnation


async def _position(
    reader: EventLogReader, source: HistorySource, time_s: float
) -> dict[str, Any] | HistoryNote:
    """Return a robot's pose, or why it is not known."""
    robot = source.robot
    try:
        past = await _read_back(reader, source, 'positions', LoggedPosition, time_s, bool, count=10)
    except EventLogError as error:
        return HistoryNote(robot, f'its positions cannot be read: {error}')
    if past.begins_s is None:
        return HistoryNote(robot, 'no position is recorded; only a robot with a worker records one')
    if not past.records:
        return HistoryNote(robot, 'its recorded positions begin at', past.begins_s)
    last = past.records[-1]
    (x, y, _), since_s = last.fields.position, source.shown_time(last.time_s)
    if last.fields.event == 'lost':
        why = 'its worker reported no position (paused, stopped or ended)'
    elif past.next_offset != last.offset + 1:
        why = 'its next record is damaged'
    elif not _kept_running(past, source):
        why = 'it is not known to have been running'
    else:
        return {'x': x, 'y': y, 'yaw': None, 'stale': False}
    return HistoryNote(robot, f'{why}; last known at {x:.1f}, {y:.1f} m until', since_s)


async def poses_at(
    reader: EventLogReader, sources: Sequence[HistorySource], time_s: float
) -> PastLayer:
    """Return the poses of the robots, each from its own stream."""
    turns = asyncio.Semaphore(ROBOTS_AT_ONCE)

    async def in_turn(source: HistorySource) -> dict[str, Any] | HistoryNote:
        async with turns:
            return await _position(reader, source, time_s)

    layer, asked = PastLayer(), sources[:ROBOTS_MAX]
    for source, found in zip(asked, await asyncio.gather(*map(in_turn, asked)), strict=True):
        if isinstance(found, HistoryNote):
            layer.notes.append(found)
        else:
            layer.items[source.robot] = found
    if len(sources) > ROBOTS_MAX:
        text = f'only {ROBOTS_MAX} are read; {len(sources) - ROBOTS_MAX} are left out'
        layer.notes.append(HistoryNote('robots', text))
    return layer


def _object_map(records: list[TimedRecord[LoggedObject]]) -> dict[str, LoggedObject]:
    """Return the objects after the last record; all appear again after a boot."""
    boot = records[-1].fields.incarnation if records else None
    newest = {each.fields.id: each.fields for each in records if each.fields.incarnation == boot}
    return {name: each for name, each in newest.items() if each.event != 'gone'}


def _has_all_objects(records: list[TimedRecord[LoggedObject]]) -> bool:
    return bool(records) and len(_object_map(records)) == records[-1].fields.count


def _object_item(each: LoggedObject) -> dict[str, Any]:
    label, probability = each.likeliest
    return {
        'label': label,
        'probability': probability,
        'decided': each.status == Status.DECIDED,
        'x': each.position[0],
        'y': each.position[1],
        'ellipse': ellipse(each.covariance),
        'size': (0.0, 0.0),
        'velocity': (0.0, 0.0),
    }


async def _objects(reader: EventLogReader, source: HistorySource, time_s: float) -> PastLayer:
    past = await _read_back(reader, source, 'objects', LoggedObject, time_s, _has_all_objects)
    layer = _layer(source, 'objects', past)
    if not past.records:
        return layer
    last, robot = past.records[-1], source.robot
    layer.items = {name: _object_item(each) for name, each in _object_map(past.records).items()}
    if last.fields.count is None:
        text = f'{robot} ran an older release; some may be missing, or gone since its restart'
        layer.notes.append(HistoryNote('objects', text))
    elif (missing := last.fields.count - len(layer.items)) > 0:
        text = f'{missing} of {last.fields.count} are not shown; they last changed before'
        layer.notes.append(HistoryNote('objects', text, source.shown_time(past.records[0].time_s)))
    if last.fields.count is not None and not _kept_running(past, source):
        text = f'{robot} is not known to have been running; they are shown as it recorded them at'
        layer.notes.append(HistoryNote('objects', text, source.shown_time(last.time_s)))
    layer.complete = not layer.notes
    return layer


async def _tasks(reader: EventLogReader, source: HistorySource, time_s: float) -> PastLayer:
    past = await _read_back(reader, source, 'tasks', LoggedTask, time_s, lambda _: False)
    layer = _layer(source, 'tasks', past)
    for name, each in {record.fields.task: record.fields for record in past.records}.items():
        status = name_of(each.status, TASK_STATUSES)
        if status not in _ENDED:
            robots = each.holders or each.robots
            layer.items[name] = {'x': each.x, 'y': each.y, 'status': status, 'robots': robots}
    if past.records and (past.cut or past.expired):
        oldest_s = source.shown_time(past.records[0].time_s)
        text = 'a task is not shown if its last change was before'
        layer.notes.append(HistoryNote('tasks', text, oldest_s))
    # Another robot has the same records, and would reach the same limit.
    layer.complete = bool(past.records) and not past.invalid
    return layer


def _layer(source: HistorySource, stream: str, past: _Past[Any]) -> PastLayer:
    """Return an empty layer with the notes that apply to any stream."""
    layer = PastLayer(source.robot)
    if past.invalid:
        text = f'some may be wrong; damaged or invalid records are left out: {past.invalid}'
        layer.notes.append(HistoryNote(stream, text))
    if not past.records and past.cut:
        layer.notes.append(HistoryNote(stream, 'not known; too many changed just after this time'))
    elif not past.records and past.begins_s is not None:
        text = f'the records of {source.robot} begin at'
        layer.notes.append(HistoryNote(stream, text, past.begins_s))
    return layer


async def shared_layer_at(
    reader: EventLogReader, sources: Sequence[HistorySource], stream: str, time_s: float
) -> PastLayer:
    """Return the `objects` or `tasks` from the first robot that has recorded them all."""
    reconstruct = {'objects': _objects, 'tasks': _tasks}[stream]
    layers, problems = [], []
    for source in sources[:SOURCES_MAX]:
        try:
            layers.append(await reconstruct(reader, source, time_s))
        except EventLogError as error:
            problems.append(HistoryNote(stream, f'cannot be read from {source.robot}: {error}'))
            continue
        if layers[-1].complete:
            return layers[-1]
    return max(layers, key=lambda layer: len(layer.items), default=PastLayer(notes=problems))
