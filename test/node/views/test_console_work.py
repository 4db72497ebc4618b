"""Tasks and missions in a browser, with a real robot and a real worker."""

from __future__ import annotations

import asyncio
import sys

import pytest
from swarm_testing.browser import PHONE, SIZE, assert_accessible, console_page, keep_screenshot
from swarm_testing.dashboard import EVIL, Served
from swarm_testing.mission_robots import CODE, begun
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import LONG_DUTY, RobotProcesses

from swarm_consensus.client import SwarmClient

# Finishes a task at once, unless it has work.
WORKER = f"""
import asyncio
from swarm_consensus.client import SwarmClient

async def work(task):
    print(f'driving to {{task.x:.2f}} {{task.y:.2f}}', flush=True)
    await asyncio.sleep(task.work)

async def main():
    async with SwarmClient.connect('robot_1', timeout={WAIT_S}) as swarm:
        await swarm.tasks.serve(work, position=(1.0, 1.0))

asyncio.run(main())
"""


def add_a_task_on_the_map(page, worker):
    page.wait_for_selector('.map-empty[hidden]', state='attached')
    page.click('.map-stage canvas', position={'x': 200, 'y': 200})
    page.click('text=Add a task here')
    place = [page.input_value(f'dialog [name={axis}]') for axis in 'xy']
    page.fill('dialog [name=task]', EVIL)
    assert_accessible(page)
    page.click('dialog >> text="Add task"')
    page.wait_for_selector('.detail-task .chip:text-is("Done")')
    worker.wait_for_output(f'driving to {" ".join(place)}')
    assert page.inner_text('.detail-task h2') == EVIL


def see_refusals_and_cancel_a_task(page):
    page.click('#tabs >> text=Tasks')
    page.click('text="Add a task"')
    for name, text in {'task': EVIL, 'x': '3', 'y': '-4.5', 'work': '3600'}.items():
        page.fill(f'dialog [name={name}]', text)
    page.click('dialog >> text="Add task"')
    page.wait_for_selector('dialog >> text=Refused: this name is in use')
    page.fill('dialog [name=task]', 'slow/1')
    page.click('dialog >> text="Add task"')
    page.wait_for_selector('tbody tr:first-child:has-text("slow/1") .chip:text-is("Running")')
    keep_screenshot(page, 'work-tasks')
    page.click('text=Cancel this task')
    page.fill('.detail-task [name=reason]', EVIL)
    page.click('text="Cancel task"')
    page.wait_for_selector('.detail-task .chip:text-is("Cancelled")')
    assert EVIL in page.inner_text('.detail-task .facts')
    page.fill('.work-search', 'SLOW')
    page.wait_for_selector('text=1–1 of 1 matches among 2')
    page.click('button:text-is("Done 1")')
    page.wait_for_selector('text=None of the 2 tasks match')


def add_a_task_whose_name_a_browser_removes_from_a_path(page):
    def add():
        page.click('text="Add a task"')
        for name, text in {'task': '..', 'x': '1', 'y': '2', 'to': '(3 m, 40 cm)'}.items():
            page.fill(f'dialog [name={name}]', text)
        with page.expect_request('**/v1/tasks/*') as sent:
            page.click('dialog >> text="Add task"')
        assert sent.value.post_data_json['to'] == {'x': 3, 'y': 0.4}

    add()
    page.wait_for_selector('.detail-task h2:text-is("..")')
    # For /v1, the same order again is a success.
    add()
    page.wait_for_selector('dialog >> text=Refused: this name is in use')
    page.click('dialog >> text="Close"')


def signal_a_mission_twice_and_cancel_another(page):
    page.click('#tabs >> text=Missions')
    page.click(f'tbody a:text-is("{EVIL}")')
    page.wait_for_selector('.work-attempts li:has-text("Attempt 2 on robot_1: completed")')
    first = page.inner_text('.work-attempts li:first-child')
    assert 'Attempt 1 on robot_1: failed' in first
    assert EVIL in first

    # The swarm gets the first request, but its response is lost.
    page.route(
        '**/v1/missions/*/signals/note*', lambda route: (route.fetch(), route.abort()), times=1
    )
    page.click('text=Send a signal')
    page.fill('.detail-mission [name=name]', 'note')
    page.click('text="Send signal"')
    page.wait_for_selector('text=Outcome unknown')
    page.click('text="Send signal"')
    page.wait_for_selector('text=The signal is recorded')
    keep_screenshot(page, 'work-missions')
    assert_accessible(page)

    page.fill('.detail-mission [name=name]', 'go')
    page.fill('.detail-mission [name=payload]', EVIL)
    page.click('text="Send signal"')
    page.wait_for_selector('text=Not sent: the payload is not valid JSON')
    page.fill('.detail-mission [name=payload]', f'"{EVIL}"')
    page.click('text="Send signal"')
    page.wait_for_selector('.work-step strong:text-is("Completed")')
    assert page.locator('.work-step strong:text-is("Signal")').count() == 2
    assert EVIL in page.inner_text('.detail-mission .facts')
    page.set_viewport_size(PHONE)
    keep_screenshot(page, 'work-mission-phone')
    page.click('#sheet-close')
    page.set_viewport_size(SIZE)

    page.click('tbody a:text-is("other")')
    page.wait_for_selector('.detail-mission h2:text-is("other")')
    page.click('text=Cancel this mission')
    page.click('text="Cancel mission"')
    page.wait_for_selector('.detail-mission .facts .chip:text-is("Cancelled")')


@pytest.mark.soak
def test_an_operator_adds_and_cancels_tasks_and_signals_a_mission(processes, tmp_path):
    code = {'missions': [f'{CODE}:retry_then_wait'], 'activities': [f'{CODE}:fail_once']}
    # An expired duty or lease would add attempts.
    RobotProcesses(processes, 1, {**code, **LONG_DUTY, 'mission_lease': 600.0}).start_all()
    (tmp_path / 'worker.py').write_text(WORKER)
    worker = processes.start([sys.executable, str(tmp_path / 'worker.py')], 'worker')
    served = Served(processes, tmp_path / 'token', patient=True)

    async def begin():
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
            for mission in (EVIL, 'other'):
                await begun(client, mission, 'retry_then_wait', EVIL)

    asyncio.run(begin())
    with console_page(served.url, 'map', served.token) as page:
        add_a_task_on_the_map(page, worker)
        see_refusals_and_cancel_a_task(page)
        add_a_task_whose_name_a_browser_removes_from_a_path(page)
        signal_a_mission_twice_and_cancel_another(page)
        assert page.locator('img[src=x]').count() == 0
