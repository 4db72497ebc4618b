"""
Event log of real robots under kill -9, partitions, full disks and changing consumers. No record
acknowledged by two robots is lost, duplicated, reordered or skipped when one is gone.

The seed selects the faults, victims and times; the exact timing also depends on the machine.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import AsyncExitStack, suppress
from random import Random
import resource

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.seeds import seeds
from swarm_testing.swarm_probe import LATCHED, SwarmProbe

from swarm_consensus.client import LockLostError, RobotNotFoundError, SwarmClient
from swarm_consensus.features.event_log.protocol.holders import holders
from swarm_consensus.msg import RadioLinks, RadioReach

PARAMETERS = {
    'streams': ['notes'],
    'stream.notes.copies': 2,
    'stream.notes.acks': 2,
    'radio': '/radio_links',
    'status_period': 0.5,
}
# The kernel rejects writes beyond this file size. The first records push the stream files past it,
# while the Raft log files stay below it.
FILE_BYTES_MAX, LARGE_COUNT, LARGE_BYTES = 5_000_000, 6, 900_000
BURST = 6


@pytest.fixture(scope='module')
def patient_clients() -> None:
    """Override the conftest.py fixture: consumers need their own timeouts to fail over."""


def data_of(robot: str, number: int) -> bytes:
    return f'{robot} {number} '.encode().ljust(LARGE_BYTES if number < LARGE_COUNT else 100)


class Storm:
    """
    A producer at each robot, a group of consumers, and the faults.

    :ivar acked: offsets of the acknowledged records of each robot.
    :ivar handed: offsets delivered to a consumer; `done` holds those that it marked as done.
    """

    def __init__(self, swarm: RobotProcesses, probe: SwarmProbe, random: Random) -> None:
        self.swarm, self.probe, self.random = swarm, probe, random
        self.radio = probe.publisher(RadioLinks, '/radio_links', LATCHED)
        self.clients = {}
        self.members: list[asyncio.Task] = []
        self.served: set[asyncio.Task] = set()
        self.acked, self.handed, self.done, self.refusals = (
            {robot: [] for robot in swarm.names} for _ in range(4)
        )

    async def produce(self, robot: str) -> None:
        """Write numbered records, retrying each append until it is acknowledged."""
        acked = self.acked[robot]
        for _ in range(BURST):
            first = len(acked)
            count = 1 if first < LARGE_COUNT else self.random.randint(1, 3)
            data = [data_of(robot, first + place) for place in range(count)]
            async with asyncio.timeout(2 * WAIT_S):
                while (offset := await self.append(robot, data, first + 1)) is None:
                    await asyncio.sleep(0.2)
            acked += range(offset, offset + count)

    async def append(self, robot: str, data: list[bytes], number: int) -> int | None:
        log = self.clients[robot].log
        try:
            answer = await log.append('notes', data, producer='p', number=number, timeout=10.0)
        except RobotNotFoundError:
            return None
        self.refusals[robot].append(answer.reason)
        return answer.offset if answer.done else None

    async def consume(self, robot: str) -> None:
        """Consume as a group member, and rejoin after being fenced."""
        while True:
            try:
                async with self.clients[robot].log.consume('notes', 'g', self.swarm.names) as notes:
                    async for record in notes:
                        self.served.add(asyncio.current_task())
                        self.handed[notes.robot].append(record.offset)
                        await notes.done()
                        self.done[notes.robot].append(record.offset)
            except (LockLostError, RobotNotFoundError):
                await asyncio.sleep(0.2)

    async def find_reads(self, robot: str) -> None:
        async with asyncio.timeout(WAIT_S):
            while True:
                with suppress(RobotNotFoundError):
                    await self.clients[robot].log.list()
                    return

    async def burst(self) -> None:
        await asyncio.gather(*map(self.produce, self.swarm.names))

    async def refused(self, robot: str, reason: str, heal: Callable[[], object]) -> None:
        """Write until the robot refuses an append with `reason`, then call `heal`."""
        self.refusals[robot].clear()
        before = len(self.acked[robot])
        writing = self.tasks.create_task(self.burst())
        await until(lambda: any(reason in each for each in self.refusals[robot]))
        assert len(self.acked[robot]) == before
        heal()
        await writing

    def cut_off(self, alone: str = '') -> None:
        names = self.swarm.names
        hears = {x: [y for y in names if alone not in (x, y)] for x in names}
        self.radio.publish(RadioLinks(robots=[RadioReach(robot=x, hears=hears[x]) for x in names]))

    async def kill(self, robot: str) -> None:
        count = len(self.acked[robot]) + self.random.randrange(BURST // 2)
        writing = self.tasks.create_task(self.burst())
        await until(lambda: len(self.acked[robot]) >= count)
        await asyncio.sleep(self.random.uniform(0, 0.005))
        self.swarm.kill([robot])
        self.swarm.start(robot)
        await writing

    async def split(self, robot: str) -> None:
        self.cut_off(robot)
        counts = set()

        def drops_frames() -> bool:
            self.probe.turn(0.01)
            counts.add(self.probe.statuses[robot].frames.out_of_reach)
            # Stale statuses may still arrive, even from an earlier boot.
            return len(counts) > 3

        await until(drops_frames)
        await self.refused(robot, 'on 1 of 2 robots', self.cut_off)

    async def fill_disk(self, robot: str) -> None:
        limit = (self.swarm[robot].pid, resource.RLIMIT_FSIZE)
        before = resource.prlimit(*limit)
        resource.prlimit(*limit, (FILE_BYTES_MAX, before[1]))
        await self.refused(robot, 'nothing was written', lambda: resource.prlimit(*limit, before))

    async def rebalance(self, robot: str) -> None:
        """Add a consumer, and remove the oldest once the new one has received records."""
        self.members.append(self.tasks.create_task(self.consume(robot)))
        async with asyncio.timeout(WAIT_S):
            while self.members[-1] not in self.served:
                await self.burst()
                await self.consumed()
        self.members.pop(0).cancel()
        await self.burst()

    async def consumed(self) -> None:
        await until(lambda: all(self.acked[x][-1] in self.handed[x] for x in self.acked))

    async def run(self) -> None:
        names, random = self.swarm.names, self.random
        gone, *others = random.sample(names, len(names))
        async with AsyncExitStack() as stack, asyncio.TaskGroup() as self.tasks:
            for robot in names:
                connecting = SwarmClient.connect(robot, timeout=WAIT_S)
                self.clients[robot] = await stack.enter_async_context(connecting)
            await self.burst()
            self.members.append(self.tasks.create_task(self.consume(others[0])))
            for fault in random.sample([self.kill, self.split, self.fill_disk, self.rebalance], 4):
                victim = others[1] if fault == self.rebalance else random.choice(names)
                print(fault.__name__, victim)
                await fault(victim)
            await self.burst()
            self.swarm.kill([gone])
            await self.consumed()
            self.members.pop().cancel()
            for writer in names:
                await self.check(writer, gone)

    async def check(self, writer: str, gone: str) -> None:
        acked, done = self.acked[writer], self.done[writer]
        assert acked == list(range(acked[0], acked[0] + len(acked)))
        for holder in set(holders(writer, 'notes', 2, self.swarm.names)) - {gone}:
            await self.find_reads(holder)
            records = [x async for x in self.clients[holder].log(f'@{writer}/notes', follow=False)]
            assert [each.offset for each in records] == acked, (writer, holder)
            assert all(each.data == data_of(writer, n) for n, each in enumerate(records))
        # A record is redelivered only if it was never confirmed as done.
        assert list(dict.fromkeys(self.handed[writer])) == acked
        assert done and len(done) == len(set(done))


@seeds(1)
def test_no_acknowledged_record_is_lost_duplicated_reordered_or_skipped(seed, processes):
    swarm = RobotProcesses(processes, 3, PARAMETERS)
    swarm.start_all()
    with SwarmProbe(swarm.names) as probe:
        storm = Storm(swarm, probe, Random(seed))
        storm.cut_off()
        probe.wait_until_ready()
        asyncio.run(storm.run())
