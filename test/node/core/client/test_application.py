"""Building blocks for applications, tested against three shared robots."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from typing import Any

import pytest
from rclpy.executors import SingleThreadedExecutor
from rclpy.node import Node
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import spin_until, until
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import shared_swarm

from swarm_consensus.client import (
    AssignedTask,
    AsyncioSwarmClient,
    MissionResultStatus,
    MissionStatus,
    SwarmClient,
    TaskStatus,
)
from swarm_consensus.core.ros.context import make_context
from swarm_consensus.core.ros.patches.participant import destroy_last_node

MODULE = 'swarm_consensus.examples.fetch_mission'
YAML = f"""
swarm: application_test
robots: 3
consensus:
  missions: ['{MODULE}:fetch']
  activities: ['{MODULE}:drive', '{MODULE}:grip', '{MODULE}:release']
subjects:
  sign: {{labels: [stop, go]}}
"""


@pytest.fixture(scope='module')
def swarm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RobotProcesses]:
    with shared_swarm(tmp_path_factory.mktemp('swarm'), YAML) as robots:
        yield robots


def with_client(work: Callable[[AsyncioSwarmClient], Awaitable[Any]], robot: Any) -> Any:
    """Run a coroutine function with a connected client in a new event loop."""

    async def main() -> Any:
        async with SwarmClient.connect(robot) as client:
            return await work(client)

    return asyncio.run(asyncio.wait_for(main(), WAIT_S))


def test_task_handler_in_a_ros_node_awaits_futures_and_can_be_cancelled(
    swarm: RobotProcesses,
) -> None:
    """A handler in a node can await rclpy futures, and is cancelled as in asyncio."""
    begun: list[str] = []
    ends: list[str] = []
    context = make_context()
    executor = SingleThreadedExecutor(context=context)
    node = Node('body', namespace='/robot_2', context=context)
    client = SwarmClient(node)

    async def work(task: AssignedTask) -> None:
        begun.append(task.task)
        try:
            await client.put(f'done/{task.task}', 'yes', timeout=WAIT_S)
            if task.task == 'endless':
                await client.decide('nothing', timeout=WAIT_S)
        except asyncio.CancelledError:
            ends.append(task.task)
            raise

    serving = client.tasks.serve(work, position=lambda: (0.0, 0.0, 1.0))
    executor.add_node(node)

    def reached(task: str, status: TaskStatus) -> Any:
        while True:
            asked = client.tasks.list(task)
            spin_until(executor, asked.done)
            found = asked.result().tasks
            if found and found[0].status is status:
                return found[0]

    try:
        spin_until(executor, client.tasks.add('short', 0, 0, timeout=WAIT_S).done)
        assert reached('short', TaskStatus.DONE).robots == ('robot_2',)
        spin_until(executor, client.tasks.add('endless', 0, 0, timeout=WAIT_S).done)
        reached('endless', TaskStatus.STARTED)
        # A task is marked as started before its handler runs; if it ends first, the handler never
        # runs.
        spin_until(executor, lambda: 'endless' in begun)
        spin_until(executor, client.tasks.cancel('endless', 'enough', timeout=WAIT_S).done)
        assert reached('endless', TaskStatus.CANCELLED).reason == 'enough'
        # The order to stop may arrive after the response.
        spin_until(executor, lambda: ends)
        assert ends == ['endless']
        serving.cancel()
        spin_until(executor, serving.done)
        assert serving.cancelled()
    finally:
        client.close()
        executor.shutdown()
        destroy_last_node(node)
        context.try_shutdown()


def test_watches_miss_no_events_when_the_client_fails_over(swarm: RobotProcesses) -> None:
    """The client fails over to the next robot and receives all events that it missed."""
    tasks: dict[str, list[TaskStatus]] = {}
    missions: dict[str, list[MissionStatus]] = {}
    keys: list[str] = []
    members: list[tuple[str, bool]] = []

    async def play(client: AsyncioSwarmClient) -> None:
        async def follow_tasks() -> None:
            async for task in client.tasks.changes('f'):
                tasks.setdefault(task.task, []).append(task.status)

        async def follow_missions() -> None:
            async for mission in client.mission_changes():
                missions.setdefault(mission.mission, []).append(mission.status)

        async def follow_keys() -> None:
            async for event in client.key_events('follow/'):
                keys.append(event.key or event.kind.name)

        async def follow_members() -> None:
            async for member in client.member_changes():
                members.append((member.robot, member.alive))

        async with asyncio.TaskGroup() as group:
            following = [
                group.create_task(each())
                for each in (follow_tasks, follow_missions, follow_keys, follow_members)
            ]
            assert (await client.tasks.add('f0', 0, 0)).done
            assert (await client.put('follow/0', '')).done
            order = {'item': 'box', 'shelf': 1.0, 'dock': 0.0}
            begun = await client.begin_mission('m0', 'fetch', order)
            assert begun.done and begun.result is MissionResultStatus.DONE
            again = await client.begin_mission('m0', 'fetch', order)
            assert again.result is MissionResultStatus.EXISTS
            await until(lambda: 'f0' in tasks and 'm0' in missions and keys and len(members) >= 3)
            swarm.kill(['robot_1'])
            # The next robot answers each request.
            for number in range(1, 4):
                name = f'f{number}'
                assert (await client.tasks.add(name, 0, 0, timeout=WAIT_S)).done
                assert (await client.tasks.cancel(name, timeout=WAIT_S)).done
                assert (await client.put(f'follow/{number}', '', timeout=WAIT_S)).done
            assert (await client.cancel_mission('m0', timeout=WAIT_S)).done
            await until(lambda: len(tasks) == len(keys) == 4 and ('robot_1', False) in members)
            await until(lambda: missions['m0'][-1] is MissionStatus.CANCELLED)
            await until(lambda: all(tasks[f'f{n}'][-1] is TaskStatus.CANCELLED for n in (1, 2, 3)))
            assert (await client.status()).robot in ('robot_2', 'robot_3')
            for each in following:
                each.cancel()

    try:
        with_client(play, ['robot_1', 'robot_2', 'robot_3'])
    finally:
        swarm.start('robot_1')
    assert keys == [f'follow/{number}' for number in range(4)]
    assert all(tasks[f'f{n}'][-1] is TaskStatus.CANCELLED for n in range(1, 4)), tasks
    assert members[:3] == [(f'robot_{n}', True) for n in (1, 2, 3)]
