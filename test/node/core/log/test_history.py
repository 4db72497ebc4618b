"""
Every answer is true in a history of real robots under kills, pauses and full disks.

Nothing acknowledged is lost, nothing is applied twice, and nothing refused takes effect.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from contextlib import AsyncExitStack, ExitStack
import os
from random import Random
import subprocess

import pytest
from swarm_testing.history_checks import summary
from swarm_testing.history_clients import STREAM, HistoryRecorder
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import SWARM, RobotProcesses, names
from swarm_testing.seeds import seeds

from swarm_consensus.client import SwarmClient
from swarm_consensus.core.decide.values.types import Status

ROBOTS = names(3)
PARAMETERS = {'streams': [STREAM], 'name_probe': 0.5, 'election_ticks': 60}
DISK_BYTES = 128 << 20
# Longer than the client waits before it sends a request to the next robot.
PAUSE_S = 2.0
# More ordinary calls than the swarm remembers sessions.
FLOOD_CALLS, FLOOD_BATCH = 10_500, 250


@pytest.fixture
def disks(processes, tmp_path):
    """A small file system for each robot."""
    folders = {robot: tmp_path / 'state' / 'swarm_consensus' / SWARM / robot for robot in ROBOTS}
    with ExitStack() as undo:
        for folder in folders.values():
            folder.mkdir(parents=True)
            command = ['mount', '-t', 'tmpfs', '-o', f'size={DISK_BYTES}', 'tmpfs', folder]
            mount = subprocess.run(command, capture_output=True, text=True, check=False)
            if mount.returncode:
                pytest.skip(f'no tmpfs can be mounted here: {mount.stderr.strip()}')
            undo.callback(subprocess.run, ['umount', folder], check=True)
        undo.callback(processes.end)
        yield folders


async def fill(disk, client):
    """Fill the disk of a robot until it refuses writes; return the file that fills it."""
    filler = disk / 'filler'
    async with asyncio.timeout(WAIT_S):
        with filler.open('ab', buffering=0) as file:
            # The robot first uses up the space that its files already have.
            while (await client.put('ready', '', timeout=1.0)).status is not Status.REFUSED:
                with pytest.raises(OSError, match='No space left'):
                    while True:
                        file.write(bytes(1 << 20))
                ballast = [os.urandom(30_000) for _ in range(10)]
                await asyncio.gather(*(client.put('ballast', x, timeout=1.0) for x in ballast))
    return filler


class Faults:
    """
    Injects one fault at a time, and waits until the swarm has recovered from it.

    :param clients: a client of each robot.
    """

    def __init__(self, swarm, disks, clients):
        self.swarm, self.disks, self.clients = swarm, disks, clients

    async def recovered(self):
        async with asyncio.timeout(WAIT_S):
            for client in self.clients.values():
                while (await client.put('ready', '', timeout=2.0)).status is not Status.DECIDED:
                    assert self.swarm.running == ROBOTS, 'a robot has exited'
                    await asyncio.sleep(0.2)
        await asyncio.sleep(1.0)

    async def kill(self, *robots):
        self.swarm.kill(robots)
        await asyncio.sleep(PAUSE_S)
        self.swarm.start_all()
        await self.recovered()

    async def pause(self, *robots, seconds=PAUSE_S):
        for robot in robots:
            self.swarm[robot].suspend()
        await asyncio.sleep(seconds)
        for robot in robots:
            self.swarm[robot].resume()
        await asyncio.sleep(PAUSE_S)

    async def stall(self, *robots):
        """Pause robots for longer than an election and most calls take."""
        await self.pause(*robots, seconds=2 * PAUSE_S)
        await self.recovered()

    async def fill_disk(self, robot):
        """Fill a disk and pause each other robot, so that its clients fail over to this one."""
        filler = await fill(self.disks[robot], self.clients[robot])
        await asyncio.sleep(PAUSE_S)
        for other in ROBOTS:
            if other != robot:
                await self.pause(other)
        filler.unlink()
        await self.recovered()

    async def flood(self, robot):
        client, done = self.clients[robot], 0
        async with asyncio.timeout(WAIT_S):
            while done < FLOOD_CALLS:
                puts = [client.put(f'position/{n}', '', timeout=10.0) for n in range(FLOOD_BATCH)]
                done += sum(each.status is Status.DECIDED for each in await asyncio.gather(*puts))


async def record(swarm, disks, random):
    """Run the workloads under all faults; return the recorder and the violations."""
    recorder = HistoryRecorder(Random(random.random()))
    async with AsyncExitStack() as stack:

        async def connect(robots):
            return await stack.enter_async_context(SwarmClient.connect(robots, timeout=WAIT_S))

        direct = {robot: await connect(robot) for robot in ROBOTS}
        faults = Faults(swarm, disks, direct)
        await faults.recovered()
        groups = [ROBOTS, ROBOTS[::-1], ROBOTS[:2], ROBOTS[1:], ROBOTS[::-2]]
        failing_over = [await connect(robots) for robots in groups]
        schedule = [(faults.kill, ROBOTS), (faults.stall, random.sample(ROBOTS, 2))]
        for fault in (faults.kill, faults.stall, faults.fill_disk):
            schedule += [(fault, [robot]) for robot in ROBOTS]
        random.shuffle(schedule)
        async with asyncio.TaskGroup() as tasks:
            for client in failing_over:
                for workload in (recorder.put, recorder.put, recorder.increment):
                    tasks.create_task(workload(client))
            for client in direct.values():
                for workload in (recorder.put, recorder.append, recorder.append):
                    tasks.create_task(workload(client))
            for fault, robots in schedule:
                print(fault.__name__, *robots)
                await fault(*robots)
                await recorder.repetitions(10)()
            repeat = recorder.repetitions(200)
            await faults.flood(random.choice(ROBOTS))
            await repeat()
            recorder.stopped = True
        # Read what the disks hold, after every pending command has had its chance to apply.
        await faults.recovered()
        await faults.kill(*ROBOTS)
        return recorder, await recorder.check(list(direct.values()))


def test_full_disk_refuses_writes_and_loses_none(processes, disks):
    swarm = RobotProcesses(processes, 1)
    swarm.start_all()
    swarm.wait_for_quorum()

    async def main():
        async with SwarmClient.connect('robot_1') as client:
            assert (await client.put('before', 'kept')).done
            filler = await fill(disks['robot_1'], client)
            assert (await client.put('refused', 'lost')).status is Status.REFUSED
            filler.unlink()
            while not (await client.put('after', 'kept')).done:
                await asyncio.sleep(0.2)
            swarm.kill(swarm.names)
            swarm.start_all()
            swarm.wait_for_quorum()
            return [(await client.get(key)).value for key in ('before', 'refused', 'after')]

    assert asyncio.run(asyncio.wait_for(main(), WAIT_S)) == [b'kept', None, b'kept']


@pytest.mark.soak
@pytest.mark.alone
@seeds(1)
def test_responses_are_consistent_under_kills_pauses_and_full_disks(seed, processes, disks, figure):
    swarm = RobotProcesses(processes, len(ROBOTS), PARAMETERS)
    swarm.start_all()
    recorder, violations = asyncio.run(record(swarm, disks, Random(seed)))
    if violations:
        pytest.fail(summary(violations), pytrace=False)
    for kind, operations in recorder.operations.items():
        statuses = Counter(reply.status for each in operations for reply in each.replies)
        figure(f'history of {len(operations)} operations "{kind}": {dict(statuses)}')
        # Without these, the rules would hold trivially.
        assert statuses['DECIDED'] and statuses['UNKNOWN'] and statuses['REFUSED'], kind
        assert any(each.acknowledged and len(each.replies) > 1 for each in operations), kind
