"""Tests that named consumers skip no record and cannot save a position after losing a robot."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Coroutine
from typing import Any

import pytest
from swarm_testing.local_keys import LocalKeys

from swarm_consensus.core.client.loops import AsyncioLoop
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import LockLostError, RobotNotFoundError
from swarm_consensus.features.event_log.client import consumers as log_consumers
from swarm_consensus.features.event_log.client.consumers import Consumer
from swarm_consensus.features.event_log.client.values import LogPage, LogRecord, RecordsGoneError
from swarm_consensus.features.event_log.protocol.records import Missing, Reason

ROBOTS = ('robot_1', 'robot_2', 'robot_3', 'robot_4')
COUNT = 20


class Logs:
    """Fake identical streams of several robots; records before `start` have expired."""

    def __init__(self, robot: str = '', start: int = 0) -> None:
        self._robot = robot
        self._start = start

    def of(self, robot: str) -> Logs:
        return Logs(robot, self._start)

    async def read(
        self, stream: str, *, offset: int | None = None, count_max: int = 1000, wait: float = 0.0
    ) -> LogPage:
        first = self._start if offset is None else offset
        if first >= COUNT:
            await asyncio.sleep(0.01)
        begin = max(first, self._start)
        gone = (Missing(Reason.EXPIRED, first, begin, begin - first),) if begin > first else ()
        records = [
            LogRecord(number, 0, 0, f'{self._robot}/{number}'.encode(), '', '', '', '')
            for number in range(begin, min(begin + 7, COUNT))
        ]
        return LogPage(Status.DECIDED, '', tuple(records), begin + len(records), COUNT, gone)


@pytest.fixture(autouse=True)
def quick(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ('WAIT_S', 'PAUSE_S', 'LOOK_S'):
        monkeypatch.setattr(log_consumers, name, 0.01)


def consumer(keys: LocalKeys, robots: tuple[str, ...] = ROBOTS, start: int = 0) -> Consumer:
    return Consumer(Logs(start=start), keys, AsyncioLoop(), 'orders', 'billing', robots, 0.5)


def run(play: Coroutine[Any, Any, None]) -> None:
    asyncio.run(asyncio.wait_for(play, 60))


async def take(source: Consumer, count: int) -> list[str]:
    return [(await anext(source)).data.decode() for _ in range(count)]


def test_named_consumer_resumes_from_saved_position() -> None:
    keys = LocalKeys()

    async def play() -> None:
        async with consumer(keys, ROBOTS[:1]) as first:
            assert await take(first, 3) == [f'robot_1/{n}' for n in range(3)]
            assert first.robot == 'robot_1'
            await first.done()
            # This record is not marked as done, so the next consumer receives it again.
            assert await take(first, 1) == ['robot_1/3']
        async with consumer(keys, ROBOTS[:1]) as second:
            assert await take(second, 2) == ['robot_1/3', 'robot_1/4']
            await second.done()
        async with consumer(keys, ROBOTS[:1], start=9) as third:
            with pytest.raises(RecordsGoneError, match='records 5 to 8 are gone'):
                await anext(third)
            assert await take(third, 1) == ['robot_1/9']

    run(play())


def test_consumer_group_splits_robots_and_processes_each_record_once() -> None:
    keys = LocalKeys()
    done: Counter[str] = Counter()
    robots: dict[str, set[str]] = {'a': set(), 'b': set()}

    async def work(name: str, count: int) -> None:
        async with consumer(keys) as source:
            while sum(done.values()) < len(ROBOTS) * COUNT and count:
                try:
                    record = await asyncio.wait_for(anext(source), 0.5)
                except TimeoutError:
                    continue
                done[record.data.decode()] += 1
                robots[name].add(source.robot)
                await source.done()
                count -= 1
                await asyncio.sleep(0.01)

    async def play() -> None:
        # The second consumer leaves early, and the first takes over its robots.
        await asyncio.gather(work('a', 1000), work('b', 15))

    run(play())
    assert set(done.values()) == {1} and len(done) == len(ROBOTS) * COUNT
    assert robots['a'] == set(ROBOTS) and len(robots['b']) >= 2


def test_consumer_cannot_save_position_after_losing_its_lock() -> None:
    keys = LocalKeys()

    async def play() -> None:
        late = consumer(keys, ROBOTS[:1])
        with pytest.raises(LockLostError):
            async with late:
                assert await take(late, 2) == ['robot_1/0', 'robot_1/1']
                # Simulate a suspended program whose leases expire without its noticing.
                keys.pass_time(10)
                async with consumer(keys, ROBOTS[:1]) as other:
                    assert await take(other, 1) == ['robot_1/0']
                    await other.done()
                    await late.done()
        item = keys.store.get('log/billing/orders/robot_1')
        assert item is not None and item.value == b'1'

    run(play())


def test_lost_lock_is_reported_once_and_other_positions_are_saved() -> None:
    keys = LocalKeys()

    async def play() -> None:
        source = Consumer(Logs(), keys, AsyncioLoop(), 'orders', 'billing', ROBOTS[:2], 600.0)
        async with source:
            await take(source, 2 * COUNT)
            await log_consumers.ConsumerPosition(
                keys, AsyncioLoop(), 'log/billing/orders/robot_1'
            ).take()
            with pytest.raises(LockLostError):
                await source.done()
            assert keys.store.get('log/billing/orders/robot_2').value == b'%d' % COUNT
            await source.done()

    run(play())


def test_consumer_switches_from_stale_copy_to_returned_robot() -> None:
    answers = [LogPage(Status.REFUSED, log_consumers.INACTIVE)]

    class Returning(Logs):
        def of(self, robot: str) -> Logs:
            return Returning(robot)

        async def read(self, stream: str, **options: Any) -> LogPage:
            if not self._robot:
                return LogPage(Status.DECIDED, '')
            return answers.pop() if answers else await super().read(stream, **options)

    async def play() -> None:
        sources = log_consumers.Sources(Returning(), 'orders', 'robot_1', [''])
        assert await sources.read(0) == LogPage(Status.DECIDED, '')
        assert (await sources.read(0)).records

    run(play())


def test_consumer_reads_copy_when_source_robot_is_offline() -> None:
    class Survivors(Logs):
        """Logs in which only the local robot, which has no copy, and robot_3 respond."""

        def of(self, robot: str) -> Logs:
            return Survivors(robot)

        async def read(
            self,
            stream: str,
            *,
            offset: int | None = None,
            count_max: int = 1000,
            wait: float = 0.0,
        ) -> LogPage:
            if self._robot == 'robot_2':
                raise RobotNotFoundError('robot_2')
            if self._robot == 'robot_3' and stream == '@robot_1/orders':
                return await Logs('robot_1').read(stream, offset=offset)
            if self._robot == 'robot_3' and stream == 'orders':
                await asyncio.sleep(0.01)
                return LogPage(Status.DECIDED, '')
            status = Status.UNKNOWN if self._robot == 'robot_1' else Status.REFUSED
            return LogPage(status, 'it is not here')

    async def play() -> None:
        source = Consumer(
            Survivors(), LocalKeys(), AsyncioLoop(), 'orders', 'billing', ROBOTS[:3], 0.5
        )
        async with source:
            found = [(await anext(source)).data.decode() for _ in range(10)]
            assert found == [f'robot_1/{number}' for number in range(10)]

    run(play())


async def until_no_lease(keys: LocalKeys) -> None:
    while len(keys.store.leases):
        await asyncio.sleep(0.01)


def test_idle_consumers_write_nothing_and_a_survivor_takes_the_next_record(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    keys, done = LocalKeys(), asyncio.Queue[str]()

    async def work(calls: LocalKeys) -> None:
        async with Consumer(Logs(), calls, AsyncioLoop(), 'orders', 'b', ROBOTS[:2], 1.0) as source:
            async for record in source:
                await source.done()
                done.put_nowait(record.data.decode())

    async def play() -> None:
        programs = [asyncio.create_task(work(keys)) for _ in range(2)]
        assert len({await done.get() for _ in range(2 * COUNT)}) == 2 * COUNT
        await until_no_lease(keys)
        index = keys.index
        await asyncio.sleep(0.3)
        programs[0].cancel()
        await asyncio.wait(programs[:1])
        assert keys.index == index
        monkeypatch.setitem(globals(), 'COUNT', 21)
        assert {await done.get(), await done.get()} == {'robot_1/20', 'robot_2/20'}
        programs[1].cancel()
        await asyncio.wait(programs)

    run(play())


def test_robot_is_kept_until_its_records_are_done() -> None:
    keys = LocalKeys()

    def program() -> Consumer:
        return Consumer(Logs(), keys, AsyncioLoop(), 'orders', 'billing', ROBOTS[:2], 600.0)

    async def play() -> None:
        async with program() as first:
            await take(first, 2 * COUNT)
            async with program() as second:
                waiting = [asyncio.ensure_future(anext(each)) for each in (first, second)]
                assert not (await asyncio.wait(waiting, timeout=0.3))[0]
                await first.done()
                for each in waiting:
                    each.cancel()

    run(play())


def test_loss_of_the_lease_cancels_the_block_of_a_consumer() -> None:
    keys = LocalKeys()

    async def play() -> None:
        with pytest.raises(LockLostError):
            async with consumer(keys) as source:
                await anext(source)
                keys.cut_off = True
                await asyncio.Event().wait()

    run(play())
