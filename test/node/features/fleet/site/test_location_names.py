"""Names of locations in the verbs, the clients, the tools, missions and the dashboard."""

from __future__ import annotations

import asyncio
import math

from mcp.server.mcpserver.exceptions import ToolError
from nav2_msgs.action import NavigateToPose
from nav_msgs.msg import Path
from PIL import Image
import pytest
from swarm_testing.browser import console_page, keep_screenshot
from swarm_testing.client_paths import SERVICES, only_path
from swarm_testing.dashboard import Served
from swarm_testing.mission_robots import begun, ended
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until
from swarm_testing.robot_processes import LONG_DUTY, RobotProcesses

from swarm_consensus.cli.main import main
from swarm_consensus.client import LoadResolution, Status, SwarmClient, TaskPlace
from swarm_consensus.core.ros.message_fields import fill
from swarm_consensus.features.agents.assistant.tools import SwarmTools
from swarm_consensus.features.fleet.missions.node.goal_poses import with_poses
from swarm_consensus.features.fleet.site.locations import Location

WAIT = {'timeout': WAIT_S}
SHELF = Location('shelf_b4', 6.0, 3.0, math.pi / 2)
SITE = (Location('inbound', 1.0, 1.0), SHELF, Location('dock', 1.0, 3.0, 0.0, True))
ROOMS = (Location('101', 3.0, 1.0), Location('Küche 2', 5.0, 1.0))
HINT = 'did you mean "shelf_b4"'


def test_action_goals_take_names_for_poses():
    one, several = NavigateToPose.Goal(), Path()
    fill(one, with_poses(one, {'pose': 'shelf_b4', 'behavior_tree': 'inbound'}, SITE))
    assert (one.pose.header.frame_id, one.pose.pose.position.x) == ('map', 6.0)
    assert one.pose.pose.orientation.z == pytest.approx(math.sqrt(0.5))
    assert one.behavior_tree == 'inbound'
    fill(several, with_poses(several, {'poses': ['inbound', 'shelf_b4']}, SITE))
    assert [each.pose.position.x for each in several.poses] == [1.0, 6.0]
    with pytest.raises(ValueError, match=HINT):
        with_poses(one, {'pose': 'shelf_b5'}, SITE)


def use_page(url, token):
    with console_page(url, 'tasks', token) as page:
        for text in ('inbound → shelf_b4', 'the load is on robot_1'):
            page.locator('.work-list').get_by_text(text).wait_for()
        page.click('button:text-is("Add a task")')
        for name, text in {'task': 'crate', 'at': 'dock', 'to': 'shelf_b5'}.items():
            page.fill(f'dialog [name={name}]', text)
        page.click('dialog [type=submit]')
        page.get_by_text(HINT).wait_for()
        keep_screenshot(page, 'locations-form')
        page.fill('dialog [name=to]', '4, 2')
        page.fill('dialog [name=priority]', '7')
        page.click('dialog [type=submit]')
        page.locator('.work-list').get_by_text('dock → 4.0, 2.0 m').wait_for()
        page.locator('.work-list').get_by_text('priority 7').wait_for()
        page.goto(f'{url}/#/map')
        page.get_by_text('Charger', exact=True).wait_for()
        keep_screenshot(page, 'locations-map')


@pytest.mark.soak
def test_names_work_wherever_coordinates_do(processes, tmp_path, capsys):
    Image.new('L', (80, 40), 254).save(tmp_path / 'floor.png')
    (tmp_path / 'floor.yaml').write_text(
        '{image: floor.png, resolution: 0.1, origin: [0, 0, 0], negate: 0, '
        'occupied_thresh: 0.65, free_thresh: 0.2}'
    )
    parameters = {
        'site_map': str(tmp_path / 'floor.yaml'),
        'site_locations': [each.text() for each in (*SITE, *ROOMS)],
        **LONG_DUTY,
        'memory': True,
        'missions': ['swarm_testing.mission_code:locate'],
    }
    RobotProcesses(processes, 1, parameters).start_all()
    served = Served(processes, tmp_path / 'token')

    async def verb(line, code=0):
        arguments = [*line.split(), '--robot', 'robot_1', '--timeout', str(WAIT_S)]
        found = await asyncio.to_thread(main, arguments)
        text = ''.join(capsys.readouterr())
        assert found == code, text
        return text

    async def listed(task, text):
        await until(lambda: verb(f'tasks list {task}'), lambda output: text in output)

    async def carry(task):
        if task.step == 'dropoff':
            await asyncio.Event().wait()

    async def run(swarm):
        tools = SwarmTools(swarm)
        await begun(swarm, 'm', 'locate', 'shelf_b4')
        assert (await ended(swarm, 'm')).missions[0].result == [6.0, 3.0]

        await verb('remember oil --at shelf_b4')
        await tools.remember('dust', at='inbound')
        near = await swarm.memory.recall(near='shelf_b4', within=1.0, **WAIT)
        assert [(x.text, x.place) for x in near.memories] == [('oil', SHELF.point)]
        for line in ('remember oil --at', 'recall --near', 'tasks add x --at'):
            assert HINT in await verb(f'{line} shelf_b5', 1)
        with pytest.raises(ToolError, match='shelf_b4'):
            await tools.add_task('x', at='inbound', to='shelf_b5')
        assert len((await tools.read_locations())['locations']) == 5
        await verb('tasks add rooms --at 101')
        await tools.add_task('lunch', at='Küche 2', to='101')
        for name, text in (('rooms', 'at 101'), ('lunch', 'from Küche 2 to 101')):
            await listed(name, text)
            await verb(f'tasks cancel {name}')

        for _ in range(2):
            added = await swarm.tasks.add('count', at='shelf_b4', request_id='once', **WAIT)
            assert added.done, added
        (count,) = (await swarm.tasks.explain('count', **WAIT)).itineraries
        assert count.places == (TaskPlace(6.0, 3.0, 0.0, 'shelf_b4', True, SHELF.heading),)
        await verb('tasks cancel count')

        assert 'give an integer 0..9' in await verb('tasks add spill 2 3 --priority 10', 2)
        assert 'cannot have a priority' in await verb('tasks add x --at object_1 --priority 1', 2)
        await verb('tasks add spill 2 3 --priority 4')
        await tools.add_task('leak', at='dock', priority=2)
        for name, text in (('spill', 'priority 4; at 2, 3'), ('leak', 'priority 2; at dock')):
            assert text in await verb(f'tasks list {name}')
            await verb(f'tasks cancel {name}')

        assert 'both' in await verb('tasks add pallet --from inbound', 2)
        await verb('tasks add pallet --from inbound --to shelf_b4')
        where = (await tools.read_tasks())['tasks'][0]['where']
        assert where == 'from inbound to shelf_b4; not picked up'
        worker = asyncio.create_task(swarm.tasks.serve(carry, position=(1.0, 1.0), transports=True))
        await listed('pallet', 'the load is on robot_1')
        await asyncio.to_thread(use_page, served.url, served.token)
        worker.cancel()
        await listed('pallet', 'OPEN')
        await verb('tasks resolve pallet at dock')
        await listed('pallet', 'from dock to shelf_b4; not picked up')
        with only_path(SERVICES):
            async with SwarmClient.connect('robot_1', **WAIT) as other:
                assert (await other.tasks.add('bin', 2.0, 2.0, to='dock', priority=3, **WAIT)).done
                assert (await other.tasks.explain('bin', **WAIT)).itineraries[0].priority == 3
                refused = await other.tasks.resolve('none', LoadResolution.DELIVERED, **WAIT)
                assert refused.status is Status.REFUSED and refused.result is not None

    async def connected():
        async with asyncio.timeout(WAIT_S), SwarmClient.connect('robot_1', **WAIT) as swarm:
            await run(swarm)

    asyncio.run(connected())
