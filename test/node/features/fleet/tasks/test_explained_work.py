"""Explanations of tasks and the condition of a Python worker, as the verbs and views show them."""

from __future__ import annotations

import asyncio

from swarm_testing.browser import console_page, keep_screenshot
from swarm_testing.dashboard import Served
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until
from swarm_testing.robot_processes import LONG_DUTY, RobotProcesses

from swarm_consensus.cli.main import main
from swarm_consensus.client import DutyReason, SwarmClient
from swarm_consensus.features.agents.assistant.tools import SwarmTools
from swarm_consensus.views.live.listener import Listener
from swarm_consensus.views.top.pages import PAGES

ROBOT = ['--robot', 'robot_1', '--timeout', str(WAIT_S)]
ADD = ['tasks', 'add', 'boiler', '1', '0', '--capability', 'termal', *ROBOT]


def see_page(url, texts):
    with console_page(url, 'tasks/task/pump') as page:
        for text in texts:
            page.locator('.work-list').get_by_text(text).wait_for()
        page.wait_for_selector('.detail-task dt:text-is("Why this robot")')
        keep_screenshot(page, 'work-explained')


def test_verbs_tools_and_views_explain_tasks_and_a_python_worker(processes, capsys):
    RobotProcesses(processes, 1, LONG_DUTY).start_all()
    served, pauses = Served(processes, None), []

    async def run(swarm, listener):
        async def top_shows(*texts):
            cells = [row.cells for x in PAGES['overview'](listener.look()) for row in x.rows]
            return all(any(text in x for row in cells for x in row.values()) for text in texts)

        async def explained():
            found = await swarm.tasks.explain()
            return found.tasks and found.tasks[0].code == 'awarded' and found.workers[0].described

        await swarm.tasks.add('pump', 3.0, 4.0, timeout=WAIT_S)
        await until(explained)
        assert await asyncio.to_thread(main, ADD) == 0
        assert 'thermal' in capsys.readouterr().err
        boiler, pump = (await swarm.tasks.explain(timeout=WAIT_S)).tasks
        assert (boiler.code, pump.distance) == ('no_capability', 5.0)
        assert await asyncio.to_thread(main, ['tasks', 'list', *ROBOT]) == 0
        first, second = capsys.readouterr().out.splitlines()
        assert first.endswith(boiler.text) and second.endswith(pump.text)
        # The views leave out the bids.
        award = 'robot_1 was the best choice, 5.0 m away; no other robot offered to do it'
        await until(lambda: top_shows(boiler.text, award, '42 %'))
        await asyncio.to_thread(see_page, served.url, (boiler.text, award))
        tools = SwarmTools(swarm)
        assert [x['why'] for x in (await tools.read_tasks())['tasks']] == [boiler.text, pump.text]
        assert 'arm' in (await tools.add_task('lift', 0.0, 0.0, needs=['arm']))['waits_because']

        pauses.append(DutyReason('lid', 'its lid is open'))
        await until(lambda: top_shows('paused: lid', 'its lid is open', '42 %'))
        pauses.clear()
        await until(lambda: top_shows('working on pump', '42 %'))

    async def serve_and_run(listener):
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as swarm:
            serving = swarm.tasks.serve(
                lambda _: asyncio.Event().wait(),
                position=(0.0, 0.0),
                capabilities=['thermal'],
                battery=0.42,
                paused=lambda: pauses and pauses[0],
            )
            async with asyncio.TaskGroup() as group:
                worker = group.create_task(serving)
                await run(swarm, listener)
                worker.cancel()

    with Listener() as listener:
        asyncio.run(serve_and_run(listener))
