"""The observer follows the tasks and missions of a real robot."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
import time

from swarm_testing.mission_robots import PARAMETERS, begun, ended
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.client import SwarmClient
from swarm_consensus.features.fleet.tasks.client.methods import Tasks
from swarm_consensus.views.live import work_follower
from swarm_consensus.views.live.listener import Listener
from swarm_consensus.views.values import WorkView


def work_when(listener: Listener, wanted: Callable[[WorkView], object]) -> WorkView:
    return wait_until(lambda: listener.look().work, wanted)


def with_client(action):
    async def run():
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
            await action(client)

    asyncio.run(run())


def test_follower_reads_all_pages_follows_events_and_survives_a_reboot(
    processes, tmp_path, monkeypatch
):
    robots = RobotProcesses(processes, 1, PARAMETERS)
    robots.start_all()

    async def fill(client):
        await begun(client, 'm', 'again', {'folder': str(tmp_path), 'takes': 0.0})

        async def add_and_cancel(first):
            for name in (f'a{n:04}' for n in range(first, 1200, 20)):
                assert (await client.tasks.add(name, 0, 0, timeout=WAIT_S)).done
                assert (await client.tasks.cancel(name, timeout=WAIT_S)).done

        await asyncio.gather(*map(add_and_cancel, range(20)))
        assert (await client.tasks.add('z', 1, 2, timeout=WAIT_S)).done

    async def finish(client):
        assert (await client.tasks.cancel('z', timeout=WAIT_S)).done
        assert (await client.signal_mission('m', 'go', timeout=WAIT_S)).done
        await ended(client, 'm')

    async def forget(client):
        assert (await client.forget_mission('m', timeout=WAIT_S)).done

    with_client(fill)
    reads, list_tasks = [], Tasks.list
    monkeypatch.setattr(Tasks, 'list', lambda *a, **k: reads.append(k) or list_tasks(*a, **k))
    with Listener() as listener:
        work = work_when(listener, lambda w: w.robot and not w.problem)
        assert (work.tasks[0].task, work.task_counts) == ('z', {'OPEN': 1, 'CANCELLED': 1200})
        assert work.tasks[0].added_s is None
        # After the first check, changes arrive without a read.
        work_when(listener, lambda _: len(reads) >= 4)
        time.sleep(3.0)
        reads.clear()
        with_client(finish)
        work = work_when(listener, lambda w: w.tasks[0].ended and w.missions[0].ended)
        assert (work.tasks[0].task, reads) == ('z', [])
        assert work.tasks[0].since_s is not None

        # Forgetting has no event.
        with_client(forget)
        work_when(listener, lambda w: not w.missions)

        robots.kill(['robot_1'])
        assert work_when(listener, lambda w: w.problem == work_follower.NOT_HEARD).tasks
        robots.start('robot_1')
        # The robot is heard again a moment before the follower starts to read.
        work_when(listener, lambda w: reads and not w.problem and len(w.tasks) == 1201)
