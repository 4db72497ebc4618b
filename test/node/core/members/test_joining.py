"""A running swarm doubles its size under load, and no robot restarts."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable
from functools import partial
import itertools
from uuid import uuid4

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.readme import readme_command
from swarm_testing.robot_processes import RobotProcesses, names
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.client import (
    AssignedTask,
    AsyncioSwarmClient,
    KeyChange,
    Status,
    SwarmClient,
    TaskOutcome,
    TaskStatus,
)

# Robots that write keys and do tasks before the new ones join.
BUSY = names(2)
PERIOD_S = 0.2
PARAMETERS = {'membership': 'open', 'replace_after': 300.0, 'tasks_stop_time': 0.9}


async def insist(ask: Callable[[], Awaitable[KeyChange | TaskOutcome]]) -> None:
    """Retry until done; the request ID ensures that it is applied only once."""
    while not (answer := await ask()).done:
        assert answer.status is not Status.REFUSED or 'OVERLOADED' in answer.reason, answer
        await asyncio.sleep(PERIOD_S)


class Load:
    """One program per robot that writes keys, adds tasks and does its assigned tasks."""

    def __init__(self) -> None:
        self.written: dict[str, str] = {}
        self.added: list[str] = []
        self.carried_out: Counter[str] = Counter()
        self.workers: Counter[str] = Counter()
        self._ending = asyncio.Event()
        self._programs: list[asyncio.Task[None]] = []

    def begin(self, robot: str) -> None:
        """Start the program at a robot."""
        self._programs.append(asyncio.create_task(self._run(robot)))

    async def _run(self, robot: str) -> None:
        place = (10.0 * names(10).index(robot), 0.0)

        async def work(task: AssignedTask) -> None:
            self.carried_out[task.task] += 1
            self.workers[robot] += 1

        async with SwarmClient.connect(robot, timeout=WAIT_S) as swarm:
            serving = asyncio.create_task(swarm.tasks.serve(work, position=place, speed=100.0))
            for number in itertools.count():
                name, written, added = f'{robot}/{number}', uuid4().hex, uuid4().hex
                await insist(partial(swarm.put, name, robot, request_id=written))
                self.written[name] = robot
                if number % 5 == 0:
                    await insist(partial(swarm.tasks.add, name, *place, request_id=added))
                    self.added.append(name)
                if self._ending.is_set():
                    break
                await asyncio.sleep(PERIOD_S)
            await self._all_done(swarm)
            serving.cancel()
            await asyncio.wait([serving])

    async def _all_done(self, swarm: AsyncioSwarmClient) -> None:
        while True:
            found = await swarm.tasks.list(ended=True)
            tasks = found.tasks if found else ()
            done = {each.task for each in tasks if each.status is TaskStatus.DONE}
            if done >= set(self.added):
                return
            await asyncio.sleep(0.5)

    async def end(self) -> None:
        """Stop the programs once their tasks are done."""
        self._ending.set()
        await asyncio.gather(*self._programs)


@pytest.mark.alone
@pytest.mark.parametrize('size', rest_in_soak([2, 5]))
def test_robots_join_a_running_swarm_under_load(processes: ProcessGroup, size: int) -> None:
    first = names(size)
    new = names(2 * size)[size:]
    robots = RobotProcesses(processes, size, PARAMETERS)
    robots.start_all()
    for robot in first:
        robots[robot].wait_for_output('in contact with a quorum')

    async def change(*command: str) -> None:
        """Retry `swarm members` until it succeeds; new robots may be undiscovered."""
        while True:
            typed = processes.start(command, 'members')
            code = await asyncio.to_thread(typed.wait, WAIT_S)
            # The previous attempt may have succeeded after its timeout.
            if code == 0 or 'member already' in typed.output or 'is not a learner' in typed.output:
                return
            assert 'Traceback' not in typed.output

    async def play() -> Load:
        *members, add = readme_command('swarm members --add')
        load = Load()
        for robot in BUSY:
            load.begin(robot)
        robots.start(new[0])
        await change(*members, '--robot', 'robot_2', add, new[0])
        load.begin(new[0])
        for robot in new[1:]:
            robots.start(robot)
        await change(*members, '--robot', new[0], add, *new[1:])
        for robot in new[1:]:
            load.begin(robot)
        async with SwarmClient.connect(new[-1], timeout=WAIT_S) as swarm:
            # The newest status may be slightly out of date.
            while set((status := await swarm.status()).learners) != set(new):
                await asyncio.sleep(0.2)
            assert sorted(status.voters) == first
            assert await swarm.tasks._stop_time() == 0.9, 'a handler has as long to stop'
            out = next(voter for voter in status.voters if voter != status.leader)
            # A learner can be promoted to a voter.
            await change(*members, '--robot', new[-1], '--promote', new[-1], '--demote', out)
            while new[-1] not in (await swarm.status()).voters:
                await asyncio.sleep(0.2)
            while not set(new) <= set(load.workers):
                await asyncio.sleep(0.5)
            await load.end()
            assert not (await swarm.status()).guest
        return load

    load = asyncio.run(asyncio.wait_for(play(), 2 * WAIT_S))
    assert robots.running == first + new
    assert not any('has rebooted' in robots[robot].output for robot in first)
    # Compare sets: a task may run twice if a starved robot reported it too late.
    assert set(load.carried_out) == set(load.added)

    async def stored(robot: str) -> dict[str, str]:
        found: dict[str, str] = {}
        async with SwarmClient.connect(robot) as swarm:
            for writer in (*BUSY, *new):
                page = await swarm.range(f'{writer}/', count_max=1000, timeout=WAIT_S)
                assert not page.more
                found |= {each.key: each.value.decode() for each in page.items}
        return found

    assert asyncio.run(stored(new[0])) == load.written
