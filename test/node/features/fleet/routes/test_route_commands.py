"""`swarm routes` through a real station, against a real robot."""

import asyncio
import json
import os
import sys
import time

import pytest
from swarm_testing.commands import swarm
from swarm_testing.doctor_fleet import Fleet
from swarm_testing.keyed_swarm import OPERATOR, write_keys_section
from swarm_testing.patience import WAIT_S

from swarm_consensus.client import SwarmClient
from swarm_consensus.core.ros.processes.domains import reserve_domain_id

ROBOT = ('--robot', 'robot_1', '--timeout', str(WAIT_S))


async def claim_floor():
    async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client, asyncio.timeout(WAIT_S):
        while not (await client.routes.list()).routes:
            await client.routes.report_pose(2.5, 2.0)
            await asyncio.sleep(0.1)


async def close_twice_when_lost():
    async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
        async with asyncio.timeout(WAIT_S):
            while [x.state for x in (await client.routes.list()).routes] != ['lost']:
                await asyncio.sleep(0.3)
        once = {'request_id': 'once', 'timeout': WAIT_S}
        assert (await client.routes.close('gone', 'west', **once)).done
        assert (await client.routes.reopen('gone', timeout=WAIT_S)).done
        # The retry must not close it again.
        assert (await client.routes.close('gone', 'west', **once)).done


@pytest.mark.soak
def test_operator_closes_reopens_and_clears(processes, tmp_path, repository, monkeypatch):
    fleet, floor = Fleet(processes, tmp_path), repository / 'worlds' / 'two_rooms' / 'map.yaml'
    site = f'site: {{map: {floor}, right_of_way: true, locations: {{west: [2.5, 2]}}}}\n'
    site += 'route_driver: {enabled: false}\nvelocity_gate: {enabled: false}\n'
    network = f'link: private, domain_id: {os.environ["ROS_DOMAIN_ID"]}'
    fleet.write(1, site + write_keys_section(tmp_path, 'ward', ['robot_1']), network)
    fleet.start(1)
    fleet.wait()
    asyncio.run(claim_floor())
    with reserve_domain_id() as domain:
        command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'station', str(fleet.file)]
        station = processes.start(
            [*command, '--name', OPERATOR, '--domain', str(domain)], 'station'
        )
        station.wait_for_output('mirrors robot_1')
        monkeypatch.setenv('ROS_DOMAIN_ID', str(domain))
        asyncio.run(close_twice_when_lost())
        assert swarm('routes', 'close', 'spill', '--at', '6,1,5,-2', '--why', 'oil', *ROBOT)[0] == 0
        assert 'did you mean "west"' in swarm('routes', 'close', 'x', '--at', 'wes', *ROBOT)[2]
        robot, area = swarm('routes', *ROBOT)[1].splitlines()
        assert 'lost' in robot and 'ending near west (' in robot
        assert area.startswith('spill') and area.endswith('(5.0, -2.0) to (6.0, 1.0); oil')
        assert swarm('routes', 'reopen', 'spill', *ROBOT)[0] == 0

        assert 'no such robot' in swarm('routes', 'manual', 'robot_9', *ROBOT)[2]
        assert swarm('routes', 'manual', 'robot_1', *ROBOT)[0] == 0
        assert 'position unknown; all robots wait' in swarm('routes', *ROBOT)[1]
        assert 'position is unknown' in swarm('routes', 'auto', 'robot_1', *ROBOT)[2]

        for charger, holder in (('a', 'robot_1'), ('b', 'robot_10'), ('c', 'robot_1')):
            assert swarm('kv', 'put', f'charging/chargers/{charger}', holder, *ROBOT)[0] == 0
        assert swarm('routes', 'clear', 'robot_10', '--yes', *ROBOT)[0] == 1
        assert '--yes' in swarm('routes', 'clear', 'robot_1', *ROBOT)[2]
        monkeypatch.setattr(sys.stdin, 'isatty', lambda: True)
        for answer, code in (('no\n', 2), ('yes\n', 0)):
            monkeypatch.setattr(sys.stdin, 'readline', lambda answer=answer: answer)
            assert swarm('routes', 'clear', 'robot_1', *ROBOT)[0] == code
        assert swarm('routes', *ROBOT)[1] == 'No robot holds floor.\n'
        [kept] = swarm('kv', 'list', 'charging/', *ROBOT)[1].splitlines()
        assert 'chargers/b' in kept
        # Audit records are written in the background.
        records, deadline = [], time.monotonic() + WAIT_S
        while all('station' in each for each in records) and time.monotonic() < deadline:
            code, out, errors = swarm('log', 'read', 'audit', '--json', *ROBOT)
            assert code == 0, errors
            records = [json.loads(line)['value'] for line in out.splitlines()]
        clears = [each for each in records if each.get('rights') == ['clear_robot']]
        [record] = [each for each in clears if 'robot_10' not in each['arguments'].values()]
        assert (record['station'], record['arguments']) == (OPERATOR, {'robot': 'robot_1'})
        [own] = [each for each in records if 'station' not in each]
        assert (own['arguments'], own['outcome']) == ({'robot': 'robot_1'}, {'status': 'decided'})
        assert station.interrupt() == 0
