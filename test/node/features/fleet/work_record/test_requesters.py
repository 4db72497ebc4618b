"""Real robots record who has asked: through HTTP, verbs, Python, plain ROS and a station."""

import asyncio
from contextlib import ExitStack
import json
import os
import sys

import pytest
from swarm_testing.commands import swarm
from swarm_testing.http_api import POINT, Api
from swarm_testing.keyed_swarm import OPERATOR, write_keys_section
from swarm_testing.monitoring import free_ports
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.client import AsyncioSwarmClient
from swarm_consensus.core.base.requester import user_at_host
from swarm_consensus.core.client.cli.own_node import create_own_node
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.processes.domains import reserve_domain_id
from swarm_consensus.msg import Task
from swarm_consensus.srv import AddTask, NameRequester

SHARED = """
swarm: callers
http: {{tokens: ["orders:orders.token"]}}
consensus: {{record: {folder}/recordings}}
robots:
  - {{name: r1, http: {{port: {port}}}}}
  - {{name: r2, consensus: {{local_channel: false}}}}
  - {{name: r3}}
"""
PRIVATE = """
swarm: callers
robots: [r1, r2, r3]
network: {{link: private, domain_id: {domain}}}
"""


def entries(robot):
    _, out, _ = swarm('log', 'read', 'work_record', '--robot', robot, '--json')
    return [json.loads(line)['value'] for line in out.splitlines()]


def requesters(robot):
    """Return the caller of each change in a robot's record, by the change's name or action."""
    found = entries(robot)
    names = {
        x['index']: x.get('action') or x['name']
        for x in reversed(found)
        if 'name' in x and x['kind'] != 'stop'
    }
    return {
        names[x['change']] if 'change' in x else 'stop': (x.get('asked_by', ''), x['through'])
        for x in found
        if x['kind'] == 'requester'
    }


def wait_for_requesters(robot, expected):
    wait_until(lambda: requesters(robot).keys() >= expected.keys())
    assert requesters(robot) == expected


def call(kind, name, /, **fields):
    """Call a service as a plain ROS node does."""
    with ExitStack() as stack:
        node, executor = create_own_node(stack)
        client = node.create_client(kind, name)
        wait_until(client.service_is_ready)

        def response():
            future = client.call_async(kind.Request(**fields))
            executor.spin_until_future_complete(future, timeout_sec=3.0)
            return future.result()

        return wait_until(response)


def add_with_verb(task, robot):
    code, _, errors = swarm(
        'tasks', 'add', task, '--at', '1,2', '--robot', robot, '--timeout', '20'
    )
    assert code == 0, errors


async def add_with_python(task, robot, **options):
    async with AsyncioSwarmClient(robot, **options) as client:
        assert (await client.tasks.add(task, at=(1.0, 2.0), timeout=20.0)).status is Status.DECIDED


@pytest.mark.parametrize('name', ['a\nb', 'x' * 65])
def test_client_refuses_an_invalid_name(name):
    with pytest.raises(ValueError, match='1 to 64 printable'):
        AsyncioSwarmClient('r1', requester=name)


@pytest.mark.soak
def test_callers_and_findings_are_recorded_and_outlive_their_robot(processes, tmp_path):
    port = free_ports(1)
    robots = RobotProcesses.from_text(
        processes, tmp_path, SHARED.format(port=port, folder=tmp_path)
    )
    robots.start_all()
    robots.wait_for_quorum()
    robots['r1/http_node'].wait_for_output('serving http')
    api = Api(f'http://127.0.0.1:{port}', (tmp_path / 'orders.token').read_text().strip())
    api.wait_until_ready()

    wait_until(lambda: api.put('tasks/http', json={'at': POINT}).is_success)
    add_with_verb('channel', 'r1')
    add_with_verb('service', 'r2')
    asyncio.run(add_with_python('python', 'r2', requester='Küche'))
    assert call(AddTask, '/r1/add_task', task=Task(task='plain')).status == Status.DECIDED
    refused = call(NameRequester, '/r1/name_requester', request_id='a', name='\x1b[2J')
    assert refused.status == Status.REFUSED and 'printable' in refused.reason
    swarm('stop', '--robot', 'r1', '--timeout', '1')
    assert swarm('stop', '--release', '--robot', 'r1', '--timeout', '20')[0] == 0
    assert robots['r1'].interrupt() == 0

    user = user_at_host()
    expected = {
        'http': ('orders', 'r1'),
        'channel': (user, 'r1'),
        'service': (user, 'r2'),
        'python': ('Küche', 'r2'),
        'plain': ('', 'r1'),
        'stop': (user, 'r1'),
        'RELEASE_STOP': (user, 'r1'),
    }
    wait_for_requesters('r3', expected)
    wait_until(lambda: any(each.get('code') == 'no-spare-voter' for each in entries('r3')))
    (recording,) = (tmp_path / 'recordings').glob('r1-*')
    assert 'the replay is identical' in swarm('replay', str(recording))[1]


@pytest.mark.soak
def test_station_is_recorded(tmp_path):
    with shared_processes(tmp_path) as group, reserve_domain_id() as domain:
        text = PRIVATE.format(domain=os.environ['ROS_DOMAIN_ID'])
        keys = write_keys_section(tmp_path, 'callers', ['r1', 'r2', 'r3'])
        robots = RobotProcesses.from_text(group, tmp_path, text + keys)
        robots.start_all()
        robots.wait_for_quorum()
        command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'station']
        command += [str(tmp_path / 'swarm.yaml'), '--name', OPERATOR, '--domain', str(domain)]
        station = group.start(command, 'station')
        station.wait_for_output('mirrors r1, r2, r3')
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv('ROS_DOMAIN_ID', str(domain))
            add_with_verb('verb', 'r1')
            call(AddTask, '/r1/add_task', task=Task(task='plain'))
            swarm('stop', '--robot', 'r1', '--timeout', '1')
            named = user_at_host(), OPERATOR
            wait_for_requesters('r2', {'verb': named, 'plain': ('', OPERATOR), 'stop': named})
            assert 'name_requester' not in swarm('log', 'read', 'audit', '--robot', 'r1')[1]
        assert 'name_requester' not in station.output
