"""
Tasks: the robots bid for them, and the log awards each to one robot.

Each test has its own capabilities, so that no worker takes the task of another test.
"""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager

import pytest
from swarm_testing.polling import until

from swarm_consensus.client import AssignedTask, TaskStatus


@asynccontextmanager
async def serving(client, handler, capability: str):
    """Let a robot work on tasks, as a user's program does."""
    serve = client.tasks.serve(handler, position=(1, 2), speed=5, capabilities=[capability])
    worker = asyncio.create_task(serve)
    try:
        yield
    finally:
        worker.cancel()
        with pytest.raises(asyncio.CancelledError):
            await worker


async def reached(client, task: str, status: TaskStatus):
    """Wait until a task has this status, and return its state."""
    listed = await until(
        lambda: client.tasks.list(task), lambda x: x.tasks and x.tasks[0].status is status
    )
    return listed.tasks[0]


async def test_each_task_runs_once_on_the_robot_that_has_the_capability(robot_1, robot_2, robot_3):
    done = {'robot_2': [], 'robot_3': []}

    async def lift(task: AssignedTask) -> None:
        done['robot_2'].append(task.task)

    async def sweep(task: AssignedTask) -> None:
        done['robot_3'].append(task.task)

    async with serving(robot_2, lift, 'fork'), serving(robot_3, sweep, 'broom'):
        assert (await robot_1.tasks.add('pallet', 3, 4, capabilities=['fork'])).done
        assert (await robot_1.tasks.add('dust', 3, 4, capabilities=['broom'])).done
        assert (await reached(robot_1, 'pallet', TaskStatus.DONE)).robots == ('robot_2',)
        assert (await reached(robot_1, 'dust', TaskStatus.DONE)).robots == ('robot_3',)
    assert done == {'robot_2': ['pallet'], 'robot_3': ['dust']}


async def test_task_handler_completes_fails_and_returns_tasks(robot_1):
    """One task is done, one fails, and one is returned because its handler is cancelled."""
    seen = []
    working = asyncio.Event()

    async def work(task: AssignedTask) -> None:
        seen.append(task.task)
        if task.task == 'broken':
            raise RuntimeError('out of order')
        if task.task == 'long':
            working.set()
            await asyncio.Event().wait()

    async with serving(robot_1, work, 'hand'):
        for name in ('quick', 'broken'):
            assert (await robot_1.tasks.add(name, 1, 2, capabilities=['hand'], attempts_max=1)).done
        assert (await reached(robot_1, 'quick', TaskStatus.DONE)).robots == ('robot_1',)
        failed = await reached(robot_1, 'broken', TaskStatus.FAILED)
        assert failed.reason == 'RuntimeError: out of order'
        assert (await robot_1.tasks.add('long', 1, 2, capabilities=['hand'])).done
        await reached(robot_1, 'long', TaskStatus.STARTED)
        await working.wait()
    assert not (await reached(robot_1, 'long', TaskStatus.OPEN)).holders
    assert (await robot_1.tasks.cancel('long')).done
    assert sorted(seen) == ['broken', 'long', 'quick']


async def test_task_data_is_passed_to_the_task_handler(robot_1):
    seen = []

    async def work(task: AssignedTask) -> None:
        seen.append(task.data)

    assert (await robot_1.tasks.add('cup', 1, 2, capabilities=['tray'], data='order 7')).done
    assert (await robot_1.tasks.data('cup')).value == b'order 7'
    async with serving(robot_1, work, 'tray'):
        await reached(robot_1, 'cup', TaskStatus.DONE)
    assert (await robot_1.tasks.data('cup')).value is None
    assert seen == [b'order 7']


async def test_task_listing_is_paginated(robot_1):
    tasks = robot_1.tasks
    with pytest.raises(ValueError, match="the field 'robots'"):
        await tasks.add('wrong', 0.0, 0.0, robots=-1)
    names = [f'shelf/{number:02}' for number in range(25)]
    # No worker has this capability, so the tasks stay open.
    added = await asyncio.gather(*[tasks.add(x, 0.0, 0.0, capabilities=['arm']) for x in names])
    assert all(outcome.done for outcome in added)
    await tasks.cancel('shelf/03')
    await reached(robot_1, 'shelf/03', TaskStatus.CANCELLED)

    pages = [await tasks.list(prefix='shelf/', count_max=10)]
    while pages[-1].more:
        after = pages[-1].tasks[-1].task
        pages.append(await tasks.list(prefix='shelf/', after=after, count_max=10))
    listed = [state.task for page in pages for state in page.raise_for_status().tasks]
    assert listed == [name for name in names if name != 'shelf/03'] and len(pages) == 3
    few = await tasks.list(prefix='shelf/0', ended=True)
    assert [state.task for state in few.tasks] == names[:10] and not few.more
