"""Tests of the reader of the event log, the pages of events and the map at a time."""

from __future__ import annotations

import asyncio
from collections import defaultdict
import json
import random

import pytest

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.event_log.client.values import LogPage, LogRecord
from swarm_consensus.features.event_log.protocol.records import Missing, Reason
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store.worker import StreamWorker
from swarm_consensus.msg import MemberEvent, MissionState, TaskState
from swarm_consensus.views.history import moment, reader, records
from swarm_consensus.views.history.events import LISTED_STREAMS, SCAN_RECORDS, event_page
from swarm_consensus.views.history.reader import EventLogError, EventLogReader
from swarm_consensus.views.history.sources import HistorySource, RobotClocks

A, B = HistorySource('a', 0, 1), HistorySource('b', 0, 1)


class Logs:
    """The streams of some robots. A record is written a second after its event."""

    def __init__(self) -> None:
        self.streams: dict[tuple[str, str], list[LogRecord]] = defaultdict(list)
        self.start = 0
        self.damaged: set[int] = set()
        self.refusals: dict[str, str] = {}
        self.served = 0
        self.reader = EventLogReader(self.read)

    def add(self, stream: str, time_s: float, robot: str = 'a', **fields) -> None:
        kept, time_ns = self.streams[robot, stream], round(time_s * 1e9)
        data = json.dumps(fields).encode()
        kept.append(LogRecord(len(kept), time_ns + 10**9, time_ns, data, '', '', 'json', ''))

    async def read(
        self, robot, stream, *, count_max, timeout, offset=0, since=None, new=False, crossing=None
    ):
        if robot in self.refusals:
            return LogPage(Status.REFUSED, self.refusals[robot])
        kept = self.streams[robot, stream]
        if since is not None:
            offset = next((x.offset for x in kept if x.time_ns >= since * 1e9), len(kept))
        elif crossing is not None:
            sides = [each.time_ns >= crossing * 1e9 for each in kept[offset:]]
            offset += [*sides, not sides[0]].index(not sides[0])
        offset = len(kept) if new else max(offset, min(self.start, len(kept)))
        found = [each for each in kept[offset:] if each.offset not in self.damaged][:count_max]
        end = found[-1].offset + 1 if len(found) == count_max else len(kept)
        gaps = [Missing(Reason.DAMAGED, n, n + 1, 1) for n in self.damaged if offset <= n < end]
        self.served += len(found)
        return LogPage(Status.DECIDED, '', tuple(found), end, len(kept), tuple(gaps))

    def position(self, time_s, event, x, boot=1, robot='a') -> None:
        self.add('positions', time_s, robot, event=event, position=[x, 0, 0], incarnation=boot)

    def thing(self, time_s, event, name, x=0.0, robot='a', **whole) -> None:
        fields = {'probabilities': {'cup': 0.9}, 'status': 1, 'position': [x, 0, 0], **whole}
        self.add('objects', time_s, robot, event=event, id=name, **fields)

    def task(self, time_s, name, status) -> None:
        fields = {'robots': [], 'holders': [], 'reason': '', 'x': 1, 'y': 2}
        self.add('tasks', time_s, task=name, status=status, **fields)

    def x_at(self, time_s, source=A) -> float | str:
        """Return a robot's x, or the note that replaces it."""
        layer = asyncio.run(moment.poses_at(self.reader, [source], time_s))
        assert len(layer.items) + len(layer.notes) == 1
        return layer.notes[0].text if layer.notes else layer.items[source.robot]['x']

    def layer(self, stream, time_s, sources=(A,)) -> moment.PastLayer:
        return asyncio.run(moment.shared_layer_at(self.reader, sources, stream, time_s))

    def pages(self, **arguments):
        before = None
        while True:
            page = asyncio.run(
                event_page(self.reader, A, LISTED_STREAMS, before=before, **arguments)
            )
            yield page
            if (before := page.older) is None:
                return


@pytest.fixture
def logs() -> Logs:
    return Logs()


def test_a_robot_is_shown_only_while_its_position_was_known(logs):
    assert 'no position is recorded' in logs.x_at(5)
    logs.position(10, 'appeared', 1)
    logs.position(20, 'moved', 2)
    logs.position(30, 'lost', 2.1)
    logs.position(40, 'appeared', 4)
    assert 'begin at' in logs.x_at(9.9)
    assert [logs.x_at(time_s) for time_s in (10, 19.9, 20.1, 29, 41, 9999)] == [1, 1, 2, 2, 4, 4]
    assert 'last known at 2.1' in logs.x_at(35)


def test_position_is_not_shown_after_a_crash(logs):
    logs.position(10, 'appeared', 1)
    logs.position(20, 'moved', 2)
    rebooted = HistorySource('a', 0, 2)
    assert logs.x_at(15, rebooted) == 1
    assert 'not known to have been running' in logs.x_at(25, rebooted)
    logs.position(90, 'appeared', 9, boot=2)
    assert 'not known to have been running' in logs.x_at(25, rebooted)
    assert logs.x_at(95, rebooted) == 9


def test_position_is_not_shown_after_a_corrupt_record(logs):
    for x in range(4):
        logs.position(10 * x, 'moved', x)
    logs.damaged = {2}
    assert (logs.x_at(5), logs.x_at(35)) == (0, 3)
    assert 'damaged' in logs.x_at(25)


def test_record_times_are_corrected_by_the_robot_clock_offset(logs):
    clocks = RobotClocks()
    assert clocks.ahead_s('swarm', 'a') is None
    for robot, ahead_s in (('a', 599.9), ('a', 590.0), ('b', -0.3)):
        clocks.tell('swarm', robot, ahead_s)
    assert (clocks.ahead_s('swarm', 'a'), clocks.ahead_s('swarm', 'b')) == (600, 0)
    logs.position(610, 'appeared', 1)
    logs.position(620, 'moved', 2)
    assert logs.x_at(15, HistorySource('a', 600, 1)) == 1


def test_unreadable_robot_is_reported_and_objects_come_from_another(logs):
    logs.refusals['a'] = 'lacks the right `read_events`'
    logs.thing(10, 'appeared', 'cup', robot='b', count=1, incarnation=1)
    assert 'read_events' in logs.x_at(20)
    assert 'read_events' in logs.layer('objects', 20).notes[0].text
    found = logs.layer('objects', 20, (A, B))
    assert (found.robot, list(found.items), found.notes) == ('b', ['cup'], [])


@pytest.mark.parametrize('seed', range(3))
def test_object_layer_matches_the_map_at_any_past_time(logs, seed):
    rng, things, maps = random.Random(seed), {}, {}
    for second in range(1, 600):
        name = f'object_{int(rng.expovariate(0.2))}'
        event = rng.choice(['moved', 'moved', 'gone']) if name in things else 'appeared'
        things[name] = float(second)
        if event == 'gone':
            del things[name]
        logs.thing(second, event, name, second, count=len(things), incarnation=1)
        maps[second] = dict(things)
    for second in rng.sample(sorted(maps), 20):
        found = logs.layer('objects', second + 0.5)
        assert {name: item['x'] for name, item in found.items.items()} == maps[second]
        assert not found.notes


def test_objects_from_before_a_restart_are_not_carried_over(logs):
    logs.thing(10, 'appeared', 'old', count=1, incarnation=1)
    logs.thing(50, 'appeared', 'new', count=1, incarnation=2)
    rebooted = (HistorySource('a', 0, 2),)
    assert list(logs.layer('objects', 60, rebooted).items) == ['new']
    assert 'not known to have been running' in logs.layer('objects', 30, rebooted).notes[0].text


def test_objects_of_an_older_release_are_marked_as_uncertain(logs):
    logs.thing(10, 'appeared', 'cup')
    found = logs.layer('objects', 20)
    assert list(found.items) == ['cup'] and 'older release' in found.notes[0].text


def test_seek_reads_a_bounded_part_of_a_long_stream_and_caches_it(logs):
    logs.thing(1, 'appeared', 'still', count=1, incarnation=1)
    for second in range(2, 10_000):
        logs.thing(second, 'moved', 'busy', second, count=2, incarnation=1)
    found = logs.layer('objects', 8000.5)
    assert found.items['busy']['x'] == 8000 and '1 of 2 are not shown' in found.notes[0].text
    assert logs.served <= moment.RECORDS_MAX + 3 * reader.BLOCK_RECORDS
    logs.served = 0
    assert logs.layer('objects', 8001.5).items['busy']['x'] == 8001
    assert logs.served == 1


def test_tasks_are_shown_until_they_end_and_deleted_records_are_mentioned(logs):
    logs.task(10, 'old', TaskState.OPEN)
    for time_s, status in ((20, TaskState.OPEN), (30, TaskState.STARTED), (40, TaskState.DONE)):
        logs.task(time_s, 'sweep', status)
    logs.start = 1
    shown = [logs.layer('tasks', time_s).items.get('sweep') for time_s in (15, 25, 35, 45)]
    assert [each and each['status'] for each in shown] == [None, 'OPEN', 'STARTED', None]
    (note,) = logs.layer('tasks', 35).notes
    assert (note.text, note.time_s) == ('a task is not shown if its last change was before', 20)


def test_pages_list_each_event_once_newest_first(logs):
    rng = random.Random(1)
    for second in range(1500):
        if rng.random() < 0.9:
            logs.task(second, str(second), TaskState.OPEN)
        else:
            logs.add('stops', second, event='stopped', stop=str(second))

    def names(**arguments) -> list[int]:
        return [int(x.summary.name) for page in logs.pages(**arguments) for x in page.events]

    assert names() == list(range(1499, -1, -1))
    assert names(until_s=700.5) == list(range(700, -1, -1))
    assert names(text='77') == [n for n in range(1499, -1, -1) if '77' in str(n)]


def test_search_without_matches_stops_at_its_limit_and_reports_the_range(logs):
    for second in range(1000):
        logs.task(second, 'sweep', TaskState.OPEN)
    page = next(logs.pages(text='mop'))
    assert not page.events and page.older and page.searched_s == 1000 - SCAN_RECORDS


def test_a_fused_answer_is_listed_when_it_changes(logs):
    fields = {'revision': 1, 'confidence': 0.996, 'level': 1, 'status': 1, 'reason': ''}
    for second, choice in enumerate(('cat', 'cat', 'dog', 'dog', 'dog')):
        logs.add('decisions', second, subject='animal', choice=choice, robots=2, **fields)
    (page,) = logs.pages()
    assert [(each.time_s, each.summary.text) for each in page.events] == [
        *((2, 'dog (99.6 %); fused'), (0, 'cat (99.6 %); fused'))
    ]


def test_invalid_records_are_counted_and_not_shown(logs):
    logs.add('tasks', 1, secret='password')
    (page,) = logs.pages()
    assert not page.events and 'invalid records are left out: 1' in page.notes[0].text


@pytest.mark.parametrize('stream', ['audit', 'orders', '@b/tasks'])
def test_only_public_streams_are_read(logs, stream):
    with pytest.raises(EventLogError, match='not public'):
        asyncio.run(logs.reader.before('a', stream))


def test_a_missing_stream_does_not_reveal_the_names_of_the_others(logs, tmp_path):
    worker = StreamWorker(tmp_path, 'a', {'orders': StreamSettings()}, {}, print, print)
    worker.read('stops', lambda stream: 0, 1, lambda said: logs.refusals.update(a=said.reason))
    worker.close()
    assert 'orders' in logs.refusals['a']
    with pytest.raises(EventLogError, match='does not keep this stream') as error:
        asyncio.run(logs.reader.before('a', 'stops'))
    assert 'orders' not in str(error.value)


def test_cache_is_bounded_and_invalidated_when_the_disk_is_replaced(logs, monkeypatch):
    monkeypatch.setattr(reader, 'START_S', -1.0)
    for time_s in (1, 2):
        logs.streams.clear()
        logs.add('stops', time_s)
        assert asyncio.run(logs.reader.before('a', 'stops')).records[0].time_s == time_s
    monkeypatch.setattr(reader, 'CACHE_BYTES_MAX', 1)
    asyncio.run(logs.reader.before('a', 'stops'))
    logs.served = 0
    asyncio.run(logs.reader.before('a', 'stops'))
    # The oldest record, and then its block.
    assert logs.served == 2


@pytest.mark.parametrize(
    ('message', 'names'),
    [
        (TaskState, records.TASK_STATUSES),
        (MissionState, records.MISSION_STATUSES),
        (MemberEvent, records.MEMBER_EVENTS),
    ],
)
def test_enum_names_match_the_message_constants(message, names):
    assert [records.name_of(getattr(message, name), names) for name in names] == list(names)
    assert records.name_of(99, names) == '99'


@pytest.mark.parametrize('wrong_s', [1.0, 1e6])
@pytest.mark.parametrize('wrong', [0, 2, 6, 9])
def test_wrong_date_does_not_mislead_a_search_by_time(wrong, wrong_s):
    logs = Logs()
    for number in range(10):
        logs.add('stops', wrong_s if number == wrong else 1000.0 + 10 * number)
    for time_s, last in ((1045.0, 4), (1075.0, 7)):
        span = asyncio.run(logs.reader.before('a', 'stops', time_s=time_s, count=1))
        assert [each.offset for each in span.records] == [last]
