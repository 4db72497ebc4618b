"""
Tests of shared streams with real streams and a real key-value store, while robots crash and
responses are lost or late. Each record is stored once, in its producer's order, at the acknowledged
offset.
"""

from __future__ import annotations

import asyncio
from random import Random

import pytest
from swarm_testing.local_keys import LocalKeys
from swarm_testing.seeds import seeds
from swarm_testing.simulations.event_log.fragile_folder import FragileFolder

from swarm_consensus.core.client.loops import AsyncioLoop
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.features.event_log.client import consumers as log_consumers
from swarm_consensus.features.event_log.client import shared_log, shared_streams
from swarm_consensus.features.event_log.client.shared_log import SharedLog
from swarm_consensus.features.event_log.client.values import (
    AppendedRecords,
    LogPage,
    RecordsGoneError,
    record_from,
)
from swarm_consensus.features.event_log.protocol.records import Channel, NewRecord, RecordAppend
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store.errors import RefusedError
from swarm_consensus.features.event_log.store.stream import Stream
from swarm_consensus.features.keyvalue.client.values import KeyChange

ROBOTS = ('a', 'b', 'c')
SECOND = 1_000_000_000
SETTINGS = StreamSettings(record_bytes_max=100, age_max_ns=1000 * SECOND)


class Swarm(LocalKeys):
    """Three robots, each with copies of the records that the others have acknowledged."""

    def __init__(self, seed: int = 0, loss: float = 0.0) -> None:
        super().__init__()
        self.random, self.loss = Random(seed), loss
        self.streams = {x: Stream(FragileFolder({}), 'notes', SETTINGS) for x in ROBOTS}
        self.copied = dict.fromkeys(ROBOTS, 0)
        self.dead: set[str] = set()
        self.now_s = 1
        self.late: list = []

    def client(self) -> SharedLog:
        return SharedLog(RobotLog(self, ''), self, AsyncioLoop(), ROBOTS)

    async def travel(self) -> None:
        for _ in range(self.random.choice((0, 1, 3, 30)) if self.loss else 1):
            await asyncio.sleep(0)
        if self.late and self.random.random() < 0.1:
            self.late.pop(self.random.randrange(len(self.late)))()

    async def deliver(self, do):
        """Return a request's response, or None if the request or response is lost or late."""
        await self.travel()
        if self.random.random() < self.loss:
            self.random.choice((lambda: None, do, lambda: self.late.append(do)))()
            return None
        answer = do()
        await self.travel()
        return answer

    async def _ask(self, operation):
        return await self.deliver(lambda: self.apply(operation)) or KeyChange(Status.UNKNOWN, '')


class RobotLog:
    def __init__(self, swarm: Swarm, robot: str) -> None:
        self.swarm, self.robot = swarm, robot

    def of(self, robot: str) -> RobotLog:
        return RobotLog(self.swarm, robot)

    async def append(self, stream, data, *, key, producer, number):
        swarm, robot = self.swarm, self.robot
        if robot in swarm.dead:
            raise RobotNotFoundError(f'{robot} is not there')
        channel = Channel('/notes')
        records = [NewRecord(x.encode(), channel, y) for x, y in zip(data, key, strict=True)]

        def write():
            append = RecordAppend(tuple(records), producer, number)
            return swarm.streams[robot].append([append], swarm.now_s * SECOND)[0]

        try:
            result = await swarm.deliver(write)
        except RefusedError as error:
            return AppendedRecords(Status.REFUSED, str(error))
        if result is None:
            return AppendedRecords(Status.UNKNOWN, 'no answer')
        end = result.end(len(records)) or swarm.streams[robot].end
        swarm.copied[robot] = max(swarm.copied[robot], end)
        return AppendedRecords(Status.DECIDED, '', result.offset, result.repeated)

    async def read(self, stream, *, offset=None, since=None, count_max=1000, wait=0.0):
        await self.swarm.travel()
        if self.robot in self.swarm.dead:
            raise RobotNotFoundError(f'{self.robot} is not there')
        if not stream.endswith('notes'):
            return LogPage(Status.REFUSED, f"this robot has no stream '{stream}'")
        writer = stream[1] if stream.startswith('@') else self.robot
        opened = self.swarm.streams[writer]
        end = opened.end if writer == self.robot else self.swarm.copied[writer]
        offset = opened.find(int((since or 0) * SECOND)) if offset is None else offset
        page = opened.read(offset, min(count_max, 5))
        records = tuple([record_from(x) for x in page.records if x.offset < end])
        return LogPage(Status.DECIDED, '', records, min(page.next, end), end, page.missing)


@pytest.fixture(autouse=True)
def quick(monkeypatch):
    monkeypatch.setattr(shared_streams, 'PAUSE_S', 0)
    monkeypatch.setattr(shared_log, 'POLL_S', 0)
    for name in ('WAIT_S', 'PAUSE_S', 'LOOK_S'):
        monkeypatch.setattr(log_consumers, name, 0.01)


def run(play):
    return asyncio.run(asyncio.wait_for(play, 200))


async def all_of(log: SharedLog, **begin) -> list:
    return [record async for record in log('notes', follow=False, **begin)]


@seeds(24, soak=4)
def test_appends_are_exactly_once_and_ordered_despite_faults(seed):
    swarm, count = Swarm(seed, loss=0.15), 12
    random, told = swarm.random, {}

    def note(texts, answer):
        assert answer.done, answer.reason
        if not answer.repeated:
            told.update({text: answer.offset + place for place, text in enumerate(texts)})

    async def plain(name):
        log = swarm.client()
        for number in range(0, count, 2):
            texts = [f'{name} {number}', f'{name} {number + 1}']
            note(texts, await log.append('notes', texts, timeout=200))

    async def numbered(name):
        """Simulate a producer that is killed at times and resumes from an earlier record."""
        number = 0
        while number < count:
            texts = [f'{name} {x}' for x in range(number, count)][: random.randint(1, 3)]
            log = swarm.client()
            append = log.append('notes', texts, producer=name, number=number, timeout=200)
            task = asyncio.ensure_future(append)
            for _ in range(random.choice((40, 100, 10_000))):
                if not task.done():
                    await asyncio.sleep(0)
            if task.cancel():
                number = max(0, number - random.randrange(3))
            else:
                note(texts, task.result())
                number += len(texts)

    async def nemesis():
        while True:
            swarm.dead = set(random.sample(ROBOTS, random.randrange(2)))
            for _ in range(random.randrange(300)):
                await asyncio.sleep(0)

    async def follow(seen):
        async for record in swarm.client()('notes'):
            seen.append(record)

    async def play():
        seen = []
        beside = [asyncio.ensure_future(each) for each in (nemesis(), follow(seen))]
        await asyncio.gather(plain('p'), plain('q'), numbered('r'), numbered('s'))
        while swarm.late:
            swarm.late.pop()()
        records = await all_of(swarm.client())
        while len(seen) < len(records) and not beside[1].done():
            await asyncio.sleep(0)
        assert all(task.cancel() for task in beside)
        assert seen == records
        return records

    records = run(play())
    texts = [record.data.decode() for record in records]
    for name in 'pqrs':
        assert [x for x in texts if x[0] == name] == [f'{name} {n}' for n in range(count)]
    offsets = {text: record.offset for text, record in zip(texts, records, strict=True)}
    assert told.items() <= offsets.items()
    assert list(offsets.values()) == sorted(set(offsets.values()))


async def written_by_two_leaders(swarm: Swarm) -> SharedLog:
    """Write records 0 and 1 at robot a, and 2 and 3 at robot b, one second apart."""
    log = swarm.client()
    for number in range(4):
        swarm.now_s, swarm.dead = number + 1, {'a'} if number > 1 else set()
        answer = await log.append('notes', f'{number}', key=f'k/{number}', timeout=0.0)
        assert (answer.done, answer.offset) == (True, number)
    return log


def test_read_by_offset_time_or_end_works_after_leader_loss():
    async def play():
        log = await written_by_two_leaders(Swarm())
        assert [x.key for x in await all_of(log)] == ['k/0', 'k/1', 'k/2', 'k/3']
        for first in range(5):
            for begin in ({'offset': first}, {'since': first + 0.5}):
                assert [x.offset for x in await all_of(log, **begin)] == list(range(first, 4))
        assert await all_of(log, new=True) == []
        never = await log.read('notes', offset=5)
        assert (never.status, never.reason) == (
            Status.REFUSED,
            'offset 5 is out of range; the end is 4',
        )

    run(play())


def test_new_leader_with_a_late_clock_hides_no_earlier_record():
    async def play():
        swarm = Swarm()
        log = swarm.client()
        for now_s, dead in ((10, set()), (20, set()), (1, {'a'}), (30, {'a'})):
            swarm.now_s, swarm.dead = now_s, dead
            assert (await log.append('notes', 'x', timeout=0.0)).done
        assert [x.offset for x in await all_of(log, since=15)] == [1, 2, 3]

    run(play())


def test_read_reports_missing_records_and_serves_the_rest():
    async def play():
        swarm = Swarm()
        log = await written_by_two_leaders(swarm)
        swarm.streams['a'].retain(2000 * SECOND)
        assert [x.offset for x in await all_of(log)] == [2, 3]
        with pytest.raises(RecordsGoneError, match='records 0 to 1 are gone'):
            await all_of(log, offset=0)
        swarm.copied['b'], swarm.dead = 0, {'b'}
        page = await log.read('notes', offset=2, timeout=0.0)
        assert page.status is Status.UNKNOWN and 'records 2 to 3, which b wrote' in page.reason

    run(play())


def test_named_consumer_resumes_from_saved_position():
    async def play():
        swarm = Swarm()
        log = await written_by_two_leaders(swarm)
        for offsets in ([0, 1, 2], [3]):
            async with swarm.client().consume('notes', 'billing') as notes:
                assert [(await anext(notes)).offset for _ in offsets] == offsets
                await notes.done()
        assert (await log.read('notes', new=True)).end == 4

    run(play())


def test_invalid_append_is_refused_without_effect():
    async def play():
        swarm = Swarm()
        log = swarm.client()
        large = await log.append('notes', 'x' * 101)
        assert large.status is Status.REFUSED and 'has 101 bytes' in large.reason
        assert (await log.append('notes', [])).status is Status.REFUSED
        for wrong in ({'producer': 'a/b'}, {'number': 3}, {'key': ['a', 'b']}):
            with pytest.raises(ValueError, match=next(iter(wrong))):
                await log.append('notes', 'x', **wrong)
        assert (await log.read('notes')).status is Status.DECIDED
        swarm.dead = {'a'}
        assert "no stream 'nodes'" in (await log.read('nodes')).reason
        swarm.dead = set(ROBOTS)
        alone = await log.append('notes', 'x', timeout=0.0)
        assert alone.status is Status.UNKNOWN and 'a is not there' in alone.reason
        assert not swarm.index

    run(play())
    with pytest.raises(ValueError, match='give a list'):
        SharedLog(RobotLog(Swarm(), ''), None, AsyncioLoop(), 'a')
