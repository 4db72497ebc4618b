"""A schedule on three real robots, through a kill of the leader; its verb and its page."""

import asyncio
from datetime import datetime
from itertools import pairwise
import time

import pytest
from swarm_testing.browser import assert_accessible, console_page, keep_screenshot
from swarm_testing.commands import swarm
from swarm_testing.dashboard import Served
from swarm_testing.doctor_fleet import Fleet
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until, until_decided

from swarm_consensus.client import SwarmClient

ROUND = "schedules: {round: {every: 2 s, at: '1, 2', overlap: allow_all, catch_up: 1 h}}\n"
YEARLY = {'cron': '0 0 29 2 *', 'time_zone': 'Asia/Tokyo', 'mission': 'm', 'overlap': 'allow_all'}


async def started(client, count):
    found = await until(
        client.schedules.list, lambda x: any(y.started >= count for y in x.schedules)
    )
    return found.schedules[0].started


async def leader_after_two_occurrences():
    async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
        await started(client, 2)
        return (await until(client.status, lambda x: x and x.leader)).leader


async def continue_and_change(robot):
    async with SwarmClient.connect(robot, timeout=WAIT_S) as client:
        # The survivor may lag, but the dead leader cannot have begun what is due from now on.
        now, schedules = time.time(), client.schedules
        await until(
            schedules.list, lambda x: any(y.last and due(y.last) > now for y in x.schedules)
        )
        await until_decided(lambda: schedules.pause('round'))
        (row,) = (await until_decided(schedules.list)).schedules
        tasks = await until(client.tasks.list, lambda x: len(x.tasks) >= row.started)
        times = sorted(due(each.task) for each in tasks.tasks)
        assert len(times) == row.started and not row.failed
        assert {later - earlier for earlier, later in pairwise(times)} == {2}

        await until_decided(lambda: schedules.create('yearly', YEARLY, request_id='create'))
        first = await until_decided(lambda: schedules.trigger('yearly', request_id='trigger'))
        assert (
            await until_decided(lambda: schedules.trigger('yearly', request_id='trigger')) == first
        )
        await until_decided(lambda: schedules.delete('yearly', request_id='delete'))
        # The retry must not create it again.
        await until_decided(lambda: schedules.create('yearly', YEARLY, request_id='create'))
        assert [each.name for each in (await until_decided(schedules.list)).schedules] == ['round']
        await until(client.missions, lambda x: [y.mission for y in x.missions] == [first.started])


def due(task):
    return datetime.fromisoformat(task.partition('@')[2]).timestamp()


def press_until(page, label, then):
    deadline = time.monotonic() + WAIT_S
    while not page.is_visible(then):
        assert time.monotonic() < deadline
        page.evaluate(f'document.querySelector(\'[aria-label="{label}"]\')?.click()')
        page.wait_for_timeout(2000)


@pytest.mark.soak
def test_schedule_occurs_once_through_a_kill_of_the_leader(processes, tmp_path):
    fleet = Fleet(processes, tmp_path)
    fleet.write(3, ROUND)
    fleet.start(1, 2, 3)
    leader = asyncio.run(leader_after_two_occurrences())
    fleet.nodes[f'{leader}/consensus_node'].kill()
    robot = 'robot_2' if leader == 'robot_1' else 'robot_1'
    asyncio.run(continue_and_change(robot))

    words = '--robot', robot, '--timeout', str(WAIT_S)
    assert 'every 2 s; task at (1.0, 2.0); paused; ' in swarm('schedules', *words)[1]
    code, _, error = swarm('schedules', 'create', 'a', '--cron', '1', '--mission', 'm', *words)
    assert code == 1 and 'five fields' in error

    served = Served(processes, tmp_path / 'token')
    with console_page(served.url, 'schedules', served.token) as page:
        press_until(page, 'Trigger round', '.page-schedules a:has-text("round@trigger-")')
        press_until(page, 'Resume round', '[aria-label="Pause round"]')
        assert_accessible(page)
        keep_screenshot(page, 'schedules')
