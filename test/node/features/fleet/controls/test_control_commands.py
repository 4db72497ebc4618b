"""The controls through a real station: verbs, topics, the audit stream, metrics and forms."""

import asyncio
from functools import partial
import json
import os
import shlex
import sys
from urllib.request import urlopen

import pytest
from std_msgs.msg import Bool
from swarm_testing.browser import PHONE, console_page, keep_screenshot
from swarm_testing.dashboard import Served
from swarm_testing.doctor_fleet import Fleet
from swarm_testing.keyed_swarm import OPERATOR, write_keys_section
from swarm_testing.monitoring import free_ports
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until
import yaml

from swarm_consensus.cli.main import main
from swarm_consensus.client import SwarmClient
from swarm_consensus.core.ros.processes.domains import reserve_domain_id
from swarm_consensus.core.ros.qos import latched_qos

SETTINGS = """
site: {{map: {map}, locations: {{west: [2.5, 2], bay: {{at: [1, 7], parking: true}}}}}}
consensus: {{missions: ['swarm_testing.depot:room_service'], tasks_duty: 60, metrics_port: {port}}}
"""


def use_forms(served):
    with console_page(served.url, 'missions', served.token) as page:
        page.set_viewport_size(PHONE)
        page.click('button:text-is("Start a mission")')
        page.fill('dialog [name=name]', 'room_service')
        page.fill('dialog [name=input]', '"room 12"')
        page.click('dialog [type=submit]')
        page.locator('#sheet').get_by_text('it waits for the signal ready').wait_for()
        page.click('summary:text("Send a signal")')
        page.fill('#sheet [name=name]', 'redy')
        page.click('button:text-is("Send signal")')
        page.get_by_text('does not wait for this signal').wait_for()
        page.click('#sheet button:text-is("Send “ready”")')
        page.wait_for_selector('#sheet code:text-is("4")')

        page.click('#tabs button:text-is("More")')
        page.click('#tabs a:text("Schedules")')
        page.click('button:text-is("Create a schedule")')
        for name, text in {'name': 'towels', 'daily': '07:30', 'at': 'room 12'}.items():
            page.fill(f'dialog [name={name}]', text)
        page.click('dialog [type=submit]')
        page.get_by_text('30 7 * * *').wait_for()
        keep_screenshot(page, 'schedules-phone')
        box = page.locator('button:text-is("Delete")').bounding_box()
        assert box['x'] + box['width'] <= PHONE['width']
        page.click('button:text-is("Delete")')
        page.click('dialog [type=submit]')
        page.get_by_text('There are no schedules').wait_for()


async def retry_changes(client):
    """Send each request twice; a second application would be refused."""
    controls = client.controls
    await until(controls.list, lambda x: x.robots)
    await client.tasks.add('cup', at='west', to=(4, 6), confirm_pickup=True, timeout=WAIT_S)
    await until(controls.list, lambda x: any(each.confirm for each in x.tasks))
    for request_id, change in {
        'confirm': partial(client.tasks.confirm, 'cup'),
        'add': partial(controls.add_location, 'desk', (3, 3)),
        'remove': partial(controls.remove_location, 'desk'),
    }.items():
        for _ in range(2):
            (await change(request_id=request_id, timeout=WAIT_S)).raise_for_status()
    await client.tasks.wait('cup', timeout=WAIT_S)


@pytest.mark.slow
@pytest.mark.soak
def test_operator_uses_each_control(processes, tmp_path, repository, monkeypatch, capsys):
    port = free_ports()
    fleet = Fleet(processes, tmp_path)
    settings = SETTINGS.format(map=repository / 'worlds' / 'two_rooms' / 'map.yaml', port=port)
    network = f'link: private, domain_id: {os.environ["ROS_DOMAIN_ID"]}'
    fleet.write(1, settings + write_keys_section(tmp_path, 'ward', ['robot_1']), network)
    fleet.start(1, environment={'PYTHONPATH': str(repository / 'test' / 'support')})
    fleet.wait()

    def verb(line, code=0):
        found = main([*shlex.split(line), '--timeout', str(WAIT_S)])
        text = ''.join(capsys.readouterr())
        assert found == code, text
        return text

    def metrics():
        with urlopen(f'http://127.0.0.1:{port}/metrics') as response:
            return response.read().decode()

    def use_locations(probe):
        assert 'asking robot_1' in verb('log list')
        monkeypatch.setenv('SWARM_ROBOT', 'robot_1')
        probe.wait_for(lambda: 'free' in verb('robots'))
        assert 'outside the map' in verb('locations add far 99,99', 1)
        assert 'wall' in verb('locations add wall 7,1', 1)
        assert verb('locations add "room 12" robot_1') == ''
        verb('locations move west 3,2 --heading 1.5')
        assert yaml.safe_load(verb('locations'))['locations'] == {
            'west': {'at': [3, 2], 'heading': 1.5},
            'bay': {'at': [1, 7], 'parking': True},
            'room 12': [4, 6],
        }

    def use_confirmations(probe):
        button = probe.publisher(Bool, 'confirm_button')
        assert 'did you mean' in verb('tasks add tray --at west --by robot1', 1)
        verb('tasks add "a tray" --from west --to "room 12" --confirm pickup --confirm dropoff')
        probe.wait_for(lambda: 'activity="awaits_confirmation"' in metrics())
        assert 'used by task a tray' in verb('locations remove west', 1)
        probe.wait_for_subscriber(button)
        button.publish(Bool(data=True))
        probe.wait_for(lambda: 'confirm the dropoff' in verb('robots'))
        verb('tasks confirm "a tray" --step dropoff')
        assert verb('tasks list "a tray"').startswith('DONE')

    def use_orders(probe):
        assert 'no charger' in verb('robots charge robot_1', 1)
        verb('robots go robot_1 "room 12"')
        probe.wait_for(lambda: 'its worker does not follow such orders' in verb('robots'))
        with monkeypatch.context() as terminal:
            terminal.setattr(sys.stdout, 'isatty', lambda: True)
            assert verb('robots in-service robot_1') == 'robot_1 is in service.\n'
        alarm = probe.publisher(Bool, 'park_all', latched_qos(1))
        alarm.publish(Bool(data=True))
        probe.wait_for(lambda: 'cannot park' in verb('robots'))
        assert 'is still active' in verb('park --release')
        probe.wait_for(lambda: 'cannot park' in verb('robots'))

    def audited():
        lines = verb('log read audit --json --robot robot_1').splitlines()
        records = [json.loads(line)['value'] for line in lines]
        return {name for each in records for name in each.get('rights', [each['request']])}

    def operate():
        with NodeProbe('/robot_1') as probe, reserve_domain_id() as domain:
            command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'station', str(fleet.file)]
            station = processes.start(
                [*command, '--name', OPERATOR, '--domain', str(domain)], 'station'
            )
            station.wait_for_output('mirrors robot_1')
            monkeypatch.setenv('ROS_DOMAIN_ID', str(domain))
            use_locations(probe)
            use_confirmations(probe)
            use_forms(served)
            use_orders(probe)
            wanted = {
                'change_location:west',
                'order_robot:robot_1',
                'confirm_step:a tray',
                'add_task_with_terms',
                'confirm_button',
                'park_all',
                'release_parked',
            }
            probe.wait_for(lambda: wanted <= audited())

    async def with_worker():
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
            serve = client.tasks.serve(lambda _: asyncio.sleep(0), position=(4, 6), transports=True)
            serving = asyncio.ensure_future(serve)
            await retry_changes(client)
            await asyncio.to_thread(operate)
            serving.cancel()
            await asyncio.wait([serving])

    served = Served(processes, tmp_path / 'token')
    asyncio.run(with_worker())
