"""The stop socket reaches only the robots that the service would, and does so early."""

from __future__ import annotations

from contextlib import ExitStack, closing
import os
from queue import SimpleQueue
import socket
import subprocess
import sys

import pytest
from swarm_testing.commands import swarm
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.client.channel import local_addresses
from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.features.stop import stop_socket
from swarm_consensus.features.stop.cli import all_robots
from swarm_consensus.features.stop.client import FleetMotion
from swarm_consensus.features.stop.protocol.messages import PERSON
from swarm_consensus.features.stop.stop_socket import StopSocket, send_local_stops

# No real robot has such a domain, and no other test process has this one.
DOMAIN = 1000 + 2 * os.getpid()
OTHER_DOMAIN = DOMAIN + 1
# Beyond those of the interpreter's start; about 180 with Python 3.11.
MODULES_MAX = 210

# Prints the new modules at the first datagram, and exits before sending it.
UNTIL_SENT = """
import os, sys
at_start = set(sys.modules)

def exit_at_datagram(event, _):
    if event == 'socket.sendto':
        print(*sys.modules.keys() - at_start, flush=True)
        os._exit(0)

sys.addaudithook(exit_at_datagram)
from swarm_consensus.cli.main import main
main(['stop', '--robot', 'r1'])
"""


@pytest.fixture(autouse=True)
def plain_environment(monkeypatch, tmp_path):
    for name in (*local_addresses._PLAIN_VALUES, *middleware.FASTDDS_PROFILES):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv('ROS_AUTOMATIC_DISCOVERY_RANGE', 'LOCALHOST')
    monkeypatch.setenv('ROS_DOMAIN_ID', str(DOMAIN))
    monkeypatch.chdir(tmp_path)


class Robot:
    """A stop socket that queues its request ids, warnings and errors."""

    def __init__(self, domain_id: int, namespace: str) -> None:
        self._events = SimpleQueue()
        put = self._events.put
        self.socket = StopSocket(domain_id, namespace, on_stop=put, warn=put, failed=put)

    def next_event(self) -> object:
        return self._events.get(timeout=WAIT_S)


@pytest.fixture
def start_robot():
    with ExitStack() as stack:

        def start(namespace: str, domain_id: int = DOMAIN) -> Robot:
            robot = Robot(domain_id, namespace)
            stack.enter_context(closing(robot.socket))
            return robot

        yield start


def test_stop_is_sent_before_ros_is_imported(start_robot):
    start_robot('/r1')
    done = subprocess.run(
        [sys.executable, '-c', UNTIL_SENT], capture_output=True, text=True, timeout=WAIT_S
    )
    assert done.returncode == 0, done.stderr
    modules = done.stdout.split()
    assert 'swarm_consensus.features.stop.stop_socket' in modules
    assert not {'rclpy', 'numpy', 'yaml', 'asyncio'} & set(modules)
    assert len(modules) <= MODULES_MAX, sorted(modules)


def test_stop_reaches_only_the_named_robots_of_the_domain(start_robot):
    first = start_robot('/r1')
    second = start_robot('/r1/arm')
    stranger = start_robot('/r1', OTHER_DOMAIN)
    assert send_local_stops(None, ['/r1', '/r2'], 'named') == ['/r1']
    assert send_local_stops(None, [], 'all') == ['/r1', '/r1/arm']
    assert send_local_stops(OTHER_DOMAIN, [], 'other') == ['/r1']
    assert [first.next_event(), first.next_event()] == ['named', 'all']
    assert second.next_event() == 'all'
    assert stranger.next_event() == 'other'


@pytest.mark.parametrize(
    ('variable', 'text'),
    [
        ('RMW_IMPLEMENTATION', 'rmw_zenoh_cpp'),
        ('ROS_AUTOMATIC_DISCOVERY_RANGE', 'OFF'),
        ('ROS_SECURITY_ENABLE', 'true'),
        ('ROS_DISCOVERY_SERVER', '127.0.0.1:11811'),
        pytest.param('ROS_DOMAIN_ID', f'0{DOMAIN}', id='octal-domain'),
        ('FASTDDS_DEFAULT_PROFILES_FILE', 'users.xml'),
        ('FASTRTPS_DEFAULT_PROFILES_FILE', 'missing.xml'),
    ],
)
def test_settings_that_may_hide_a_robot_disable_the_socket(
    start_robot, monkeypatch, tmp_path, variable, text
):
    start_robot('/r1')
    (tmp_path / 'users.xml').write_text('<profiles/>')
    monkeypatch.setenv(variable, text)
    assert send_local_stops(None, [], 'id') == []


def test_only_profiles_of_this_package_keep_the_socket(start_robot, monkeypatch, tmp_path):
    start_robot('/r1')
    monkeypatch.setenv('FASTDDS_DEFAULT_PROFILES_FILE', str(middleware.PROFILE))
    assert send_local_stops(None, [], 'id') == ['/r1']
    (tmp_path / 'DEFAULT_FASTDDS_PROFILES.xml').write_text('<profiles/>')
    assert send_local_stops(None, [], 'id') == []


def test_malformed_and_expired_requests_are_dropped(start_robot, monkeypatch):
    robot = start_robot('/r1')
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
        for datagram in (b'', b'stop', b'9' * 20 + b' \xff', b'9' * 20 + b' ' + b'x' * 500):
            sender.sendto(datagram, f'\0{robot.socket.address}')
            assert 'malformed' in robot.next_event()
    with monkeypatch.context() as patch:
        patch.setattr(stop_socket, 'LIFETIME_NS', -1)
        send_local_stops(None, [], 'late')
    assert 'expired' in robot.next_event()
    send_local_stops(None, [], 'valid')
    assert robot.next_event() == 'valid'


def test_ended_or_frozen_robot_does_not_block_the_others(start_robot):
    Robot(DOMAIN, '/ended').socket.close()
    start_robot('/r1')
    address = f'\0swarm_consensus/stop/{DOMAIN}/00000000/frozen'
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as frozen:
        frozen.bind(address)
        assert send_local_stops(None, [], 'id') == ['/frozen', '/r1']
        while send_local_stops(None, ['/frozen'], 'fills-the-queue'):
            pass
        assert send_local_stops(None, [], 'id') == ['/r1']


def test_service_gets_the_same_id_and_silence_is_no_confirmation(start_robot, monkeypatch):
    robot = start_robot('/r1')

    class SilentFleet:
        def stop(self, *, timeout: float, request_id: str, owner: str) -> FleetMotion:
            assert owner == PERSON
            assert robot.next_event() == request_id
            return FleetMotion(False, 'no answer')

    monkeypatch.setattr(
        all_robots,
        'ask_all_robots',
        lambda question, _, **more: (None, {'/r1': question(SilentFleet())}),
    )
    assert swarm('stop') == (
        1,
        'stops in force: unknown\n',
        'the stop was sent to /r1 on this host, but not confirmed\nno answer\n',
    )


@pytest.mark.parametrize(
    'words',
    [('--look',), ('--release',), ('--timeout', '0'), ('--robot', 'r1', 'a-b'), ('missing.yaml',)],
)
def test_other_actions_and_invalid_arguments_send_no_stop(start_robot, monkeypatch, words):
    robot = start_robot('/r1')
    monkeypatch.setattr(all_robots, 'ask_all_robots', lambda *_, **more: (None, {}))
    assert swarm('stop', '--timeout', '0.01', *words)[0] != 0
    send_local_stops(None, [], 'first')
    assert robot.next_event() == 'first'
