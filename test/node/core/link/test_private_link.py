"""Robots with `link: private` on separate hosts: what leaves a robot, and who reaches its graph."""

from __future__ import annotations

import os
from pathlib import Path
import re
import subprocess
import sys
import time

from mcap.reader import make_reader
import pytest
from swarm_testing.environment import UNWANTED
from swarm_testing.fleet import on_hosts
from swarm_testing.link_robots import captured, start_robot
from swarm_testing.namespaces import Namespaces, another_machine
from swarm_testing.new_address import DRIVER, FILE, SWARM
from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.processes.middleware import FASTDDS_PROFILES

QUORUM = 'in contact with a quorum'
# What a robot reports if it, its peer or its disk stalls on a busy machine.
STALLED = re.compile('no quorum|not heard for|does not answer|makes no progress|disk write')
# An ordinary ROS program, which prints the name of each node that it finds.
LOOKS_AROUND = """
import sys, time, rclpy
rclpy.init()
node, found = rclpy.create_node(sys.argv[1]), set()
while True:
    for name, namespace in set(node.get_node_names_and_namespaces()) - found:
        found.add((name, namespace))
        print('found', namespace, name, flush=True)
    time.sleep(0.1)
"""


def look_around(processes, hosts, host, name, *prefix, **variables):
    """Start a node with the defaults of ROS and the given variables."""
    ours = (*UNWANTED, 'CYCLONEDDS_URI', 'ROS_AUTOMATIC_DISCOVERY_RANGE')
    environment = {key: text for key, text in os.environ.items() if key not in ours}
    with hosts.entered(host):
        return processes.start(
            [*prefix, sys.executable, '-c', LOOKS_AROUND, name], name, environment | variables
        )


def documented_variables(repository: Path, folder: Path) -> dict[str, str]:
    """Return the variables with which the manual keeps a user's nodes on the robot."""
    manual = (repository / 'docs' / 'network.md').read_text()
    profile = folder / 'loopback.xml'
    profile.write_text(re.findall(r'```xml\n(.*?)```', manual, re.DOTALL)[0])
    named = next(name for name in FASTDDS_PROFILES if name in os.environ)
    return {named: str(profile), 'ROS_AUTOMATIC_DISCOVERY_RANGE': 'SYSTEM_DEFAULT'}


def names_in(packets: bytearray) -> set[str]:
    """Return the DDS names of the ROS topics and services that the packets announce."""
    return {name.decode() for name in re.findall(rb'\0(r[tqr]/[\w/]{4,})\0', bytes(packets))}


@pytest.mark.every_third_run
def test_private_link_exposes_only_frames_and_keeps_the_ros_graph_local(
    processes, tmp_path, repository
):
    with on_hosts(processes, Namespaces(3)) as hosts, captured(hosts, 0) as packets:
        robots = [start_robot(processes, hosts, n, tmp_path, 2, link='private') for n in (0, 1)]
        own = look_around(processes, hosts, 0, 'own', **documented_variables(repository, tmp_path))
        # ROS lets a static peer find this node, which proves that the outsider has looked.
        limited = look_around(
            processes, hosts, 1, 'limited', ROS_AUTOMATIC_DISCOVERY_RANGE='LOCALHOST'
        )
        for robot in robots:
            robot.wait_for_output(QUORUM)
        own.wait_for_output('found /robot_1 consensus_node')
        limited.wait_for_output('found /robot_2 consensus_node')

        peers = f'{hosts.address(0)};{hosts.address(1)}'
        outsider = look_around(
            processes, hosts, 2, 'outsider', *another_machine(tmp_path), ROS_STATIC_PEERS=peers
        )
        outsider.wait_for_output('found / limited')
        ordinary = look_around(processes, hosts, 1, 'ordinary')
        ordinary.wait_for_output('found /robot_2 consensus_node')
        outsider.wait_for_output('found / ordinary')
        assert not re.search('consensus_node|own', outsider.output)
        assert not re.search('outsider|robot_2', own.output)

        names = names_in(packets)
        assert 'rt/swarm/frames/control/to/robot_1' in names
        assert {name for name in names if not name.startswith('rt/swarm/frames/')} == set()
        assert b'consensus_node' not in packets
        with hosts.entered(0):
            sockets = subprocess.check_output(['ss', '-Hulnp'], text=True).splitlines()
        bound = {line.split()[3].split(':')[0] for line in sockets if f'={robots[0].pid},' in line}
        assert bound == {'127.0.0.1'}
        assert [robot.interrupt() for robot in robots] == [0, 0]
        logged = robots[0].output.partition(QUORUM)[2]
        problems = re.findall('(?:WARN|ERROR|Traceback).*', logged)
        assert [line for line in problems if not STALLED.search(line)] == []


@pytest.mark.every_third_run
def test_shared_link_exposes_topic_names_in_a_packet_capture(processes, tmp_path):
    with on_hosts(processes, Namespaces(2)) as hosts, captured(hosts, 0) as packets:
        for robot in [start_robot(processes, hosts, n, tmp_path, 2) for n in (0, 1)]:
            robot.wait_for_output(QUORUM)
        assert {'rt/robot_1/swarm_status', 'rq/robot_1/proposeRequest'} <= names_in(packets)


@pytest.mark.every_third_run
def test_ros_graph_may_use_an_internal_interface_but_not_the_radio(processes, tmp_path, repository):
    with on_hosts(processes, Namespaces(2)) as hosts:
        # Host 1 is the second computer of robot_1. The interface `wire` stands in for the radio.
        hosts.wire(0, '10.78.0.1')
        network = {'link': 'private', 'graph_interface': hosts.INTERFACE, 'interface': 'wire'}
        start_robot(processes, hosts, 0, tmp_path, 1, **network).wait_for_output(QUORUM)
        for node in (
            look_around(processes, hosts, 0, 'own', **documented_variables(repository, tmp_path)),
            look_around(processes, hosts, 1, 'second', *another_machine(tmp_path)),
        ):
            node.wait_for_output('found /robot_1 consensus_node')

        processes.end()
        network |= {'graph_interface': 'wire', 'interface': hosts.INTERFACE}
        start_robot(processes, hosts, 0, tmp_path, 1, **network).wait_for_output(QUORUM)
        outsider = look_around(
            processes,
            hosts,
            1,
            'outsider',
            *another_machine(tmp_path),
            ROS_STATIC_PEERS=hosts.address(0),
        )
        look_around(processes, hosts, 0, 'own').wait_for_output('found /robot_1 consensus_node')
        outsider.wait_for_output('found / own')
        assert 'consensus_node' not in outsider.output


@pytest.mark.every_third_run
@pytest.mark.rotate(1)
@pytest.mark.parametrize(
    ('network', 'named'),
    [
        ({'link': 'shared'}, '`link: shared` in domain 7'),
        ({'link': 'private'}, '`link: private` in domain 57'),
        ({'link': 'zenoh', 'link_domain_id': 9}, '`link: zenoh` in domain 9'),
    ],
    ids=['shared', 'domain', 'zenoh'],
)
def test_robot_with_another_link_type_is_reported(processes, tmp_path, network, named):
    own = {'link': 'private', 'domain_id': 7, 'link_domain_id': 9}
    with on_hosts(processes, Namespaces(2)) as hosts:
        other = start_robot(processes, hosts, 1, tmp_path, 2, domain_id=7, **network)
        robot = start_robot(processes, hosts, 0, tmp_path, 2, **own)
        robot.wait_for_output(
            f'robot_2 was heard on {named}, but robot_1 uses `link: private` in domain 9'
        )
        other.interrupt()
        start_robot(processes, hosts, 1, tmp_path, 2, **own)
        robot.wait_for_output('the problems of the link are resolved')


@pytest.mark.every_third_run
def test_only_the_link_restarts_for_a_late_network_and_a_new_address(processes, tmp_path):
    mean_colour_model(tmp_path / 'mean.onnx', ['n', 3, 8, 8])
    file = tmp_path / 'swarm.yaml'
    file.write_text(FILE.replace('discovery: subnet', 'discovery: subnet, link: private'))
    with on_hosts(processes, Namespaces(2)) as hosts:

        def start(host, *words):
            with hosts.entered(host):
                return processes.start(words, words[-1])

        hosts.take_address(1)
        robots = [start(n, *SWARM, 'up', str(file), '--robots', f'robot_{n + 1}') for n in (0, 1)]
        driver = start(1, sys.executable, '-c', DRIVER, 'driver')
        robots[1].wait_for_output('no robot is heard on `link: private`')
        hosts.give_address(1, '10.77.0.22')
        robots[1].wait_for_output('ready after')
        driver.wait_for_output('drives')

        hosts.take_address(1)
        hosts.give_address(1, '10.77.0.33')
        robots[1].wait_for_output('gained the address 10.77.0.33')
        # The driver has not restarted, and still gets the velocities of the gate.
        for words, last in ((['stop'], 'stands'), (['stop', '--release'], 'drives')):
            deadline_s = time.monotonic() + WAIT_S
            while not driver.output.endswith(last):
                assert time.monotonic() < deadline_s
                start(0, *SWARM, *words, '--robot', 'robot_1', '--timeout', '2').wait()
        echo = start(0, *SWARM, 'echo', str(file), '--sender', 'robot_2', '--count', '20')
        assert echo.wait() == 0
        assert 'robot_2 -> robot_1' in echo.output
        wanted = {'/swarm/frames/link', '/swarm/frames/decoded', '/robot_2/swarm_status'}
        # On a busy machine, the station may need longer to find the other robot.
        for seconds in ('4', '15', '60'):
            bag = tmp_path / f'{seconds}.mcap'
            command = start(0, *SWARM, 'record', str(file), '--seconds', seconds, '-o', str(bag))
            assert command.wait() == 0
            with bag.open('rb') as recording:
                topics = {channel.topic for _, channel, _ in make_reader(recording).iter_messages()}
            if wanted <= topics:
                break
        assert wanted <= topics, topics
        for robot in robots:
            assert robot.interrupt() == 0
            assert not re.search('node restarts|Traceback|SIGKILL', robot.output)
