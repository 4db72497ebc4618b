"""Requests for one particular robot, made with the ordinary commands through a real station."""

import asyncio
from contextlib import ExitStack, contextmanager
import json
import os
import sys
import threading
import time
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest
from rclpy.node import Node
from sensor_msgs.msg import Image
from swarm_testing.commands import swarm
from swarm_testing.dashboard import Served
from swarm_testing.keyed_swarm import OPERATOR, write_keys_section
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.client import AsyncioSwarmClient
from swarm_consensus.core.ros.context import make_context
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.core.ros.processes.domains import reserve_domain_id
from swarm_consensus.features.agents.cameras import cameras_of

FILE = """
swarm: pair
robots: [r1, r2]
network: {{link: private, domain_id: {domain}}}
subjects: {{mode: {{labels: [a, b]}}}}
consensus:
  record: {folder}/recordings
  station_topics: ["/front/image:sensor_msgs/msg/Image"]
"""
IMAGE = Image(width=640, height=480, encoding='rgb8', step=1920, data=os.urandom(921_600))


@contextmanager
def camera():
    context, done = make_context(), threading.Event()
    node = Node('camera', context=context)
    publisher = node.create_publisher(Image, '/front/image', 1)

    def publish():
        while not done.wait(0.2):
            publisher.publish(IMAGE)

    thread = threading.Thread(target=publish)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
        destroy_last_node(node)
        context.try_shutdown()


@contextmanager
def station_of(name, group, folder):
    """Run a station in a domain of its own, and join that domain."""
    with reserve_domain_id() as domain, pytest.MonkeyPatch.context() as patch:
        command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'station']
        command += [str(folder / 'swarm.yaml'), '--name', name, '--domain', str(domain)]
        station = group.start(command, 'station')
        station.wait_for_output('mirrors r1, r2')
        patch.setenv('ROS_DOMAIN_ID', str(domain))
        yield
        assert station.interrupt() == 0


async def look():
    async with AsyncioSwarmClient('r1') as client:
        return await cameras_of(client).look('', '', 60.0)


async def put_without_a_channel():
    async with AsyncioSwarmClient('r1') as client:
        assert (await client.put('k', b'v')).done and (await client.get('k')).value == b'v'
        assert not client._bridge._running_thread().client.node.count_publishers(
            '/r1/local_channel'
        )


@pytest.mark.soak
def test_camera_stop_and_release_of_one_robot_work_and_are_audited(tmp_path):
    with shared_processes(tmp_path) as group, camera(), ExitStack() as stack:
        text = FILE.format(domain=os.environ['ROS_DOMAIN_ID'], folder=tmp_path)
        keys = write_keys_section(tmp_path, 'pair', ['r1', 'r2'])
        robots = RobotProcesses.from_text(group, tmp_path, text + keys)
        robots.start_all()
        robots.wait_for_quorum()
        stack.enter_context(station_of(OPERATOR, group, tmp_path))

        shot = asyncio.run(look())
        assert shot.camera == 'front/image' and IMAGE.data.tobytes() in shot.data
        asyncio.run(put_without_a_channel())

        robots.kill(['r2'])
        code, out, _ = swarm('stop', '--robot', 'r1', '--timeout', '3')
        assert code == 1 and 'no velocity_gate' in out and 'NOT HEARD' in out
        code, _, errors = swarm('stop', '--release', '--robot', 'r1', '--timeout', '3')
        assert code == 1 and 'NO_QUORUM' in errors
        code, out, _ = swarm('stop', '--release-alone', '--robot', 'r1')
        assert code == 0 and 'released: r1' in out

        _, out, _ = swarm('log', 'read', 'audit', '--robot', 'r1', '--json')
        records = [json.loads(line)['value'] for line in out.splitlines()]
        assert {each['station'] for each in records} == {OPERATOR}
        rights = [right for each in records for right in each.get('rights', ())]
        assert [*dict.fromkeys(rights)] == [
            'write_keys:k',
            'stop_robots',
            'release_stop',
            'release_alone',
        ]

        assert robots['r1'].interrupt() == 0
        (recording,) = (tmp_path / 'recordings').glob('r1-*')
        assert 'the replay is identical' in swarm('replay', str(recording))[1]


@pytest.fixture(scope='module')
def visited(tmp_path_factory):
    """Yield the processes, the folder and the robots; vic has no rights, and hana has few."""
    folder = tmp_path_factory.mktemp('visited')
    with shared_processes(folder) as group:
        text = FILE.format(domain=os.environ['ROS_DOMAIN_ID'], folder=folder)
        stations = {'vic': 'visitor', 'hana': 'historian'}
        roles = {'visitor': (), 'historian': ('read_status', 'read_events:members')}
        keys = write_keys_section(folder, 'pair', ['r1', 'r2'], stations, roles)
        robots = RobotProcesses.from_text(group, folder, text + keys)
        robots.start_all()
        robots.wait_for_quorum()
        # A file where the stream needs its directory. A robot may not have written any stream yet.
        for log in (folder / 'storage').rglob('log.sqlite'):
            log.with_name('streams').mkdir(exist_ok=True)
            (log.with_name('streams') / 'audit').write_text('')
        yield group, folder, robots


def test_role_without_permissions_can_stop_even_if_the_audit_write_fails(visited):
    group, folder, robots = visited
    with station_of('vic', group, folder):
        _, out, errors = swarm('stop', '--timeout', '3')
        assert 'stops in force: r' in out
        _, out, errors = swarm('stop', '--robot', 'r1', '--timeout', '3')
        assert 'stops in force: r' in out
        code, out, errors = swarm('stop', '--release', '--robot', 'r1')
        assert code != 0 and 'lacks the right' in errors
    assert '"station":"vic"' in robots['r1'].wait_for_output('audit record may be lost')


@pytest.mark.soak
def test_history_shows_permitted_streams_and_names_missing_permissions(visited):
    group, folder, _ = visited
    with station_of('hana', group, folder), ProcessGroup(dict(os.environ)) as laptop:
        url = f'{Served(laptop, None).url}/api/history/events?streams=members,tasks&robot=r2'
        deadline, page = time.monotonic() + WAIT_S, {}
        while not (page.get('events') and 'read_events:tasks' in str(page['notes'])):
            assert time.monotonic() < deadline, page
            time.sleep(0.2)
            try:
                with urlopen(url, timeout=WAIT_S) as response:
                    page = json.load(response)
            except HTTPError as error:
                # The dashboard has not heard the robot yet.
                page = json.load(error)
        assert page['events'][-1]['summary']['name'] == 'r1'
        assert [note['about'] for note in page['notes']] == ['tasks']
