"""Robots with `link: private` on separate hosts. test_stranger.py checks who is kept out."""

from __future__ import annotations

import os
import re
import sys
import time

from mcap.reader import make_reader
import pytest
from swarm_testing.environment import UNWANTED
from swarm_testing.fleet import on_hosts
from swarm_testing.link_robots import start_robot
from swarm_testing.namespaces import Namespaces, another_machine
from swarm_testing.new_address import DRIVER, FILE, SWARM
from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.patience import WAIT_S
from swarm_testing.seeds import rest_in_soak

QUORUM = 'in contact with a quorum'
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


def look_around(processes, hosts, host, name, *prefix):
    """Start a node with the defaults of ROS."""
    ours = (*UNWANTED, 'CYCLONEDDS_URI', 'ROS_AUTOMATIC_DISCOVERY_RANGE')
    environment = {key: text for key, text in os.environ.items() if key not in ours}
    with hosts.entered(host):
        return processes.start(
            [*prefix, sys.executable, '-c', LOOKS_AROUND, name], name, environment
        )


def test_second_computer_reaches_the_ros_graph_on_an_internal_interface(processes, tmp_path):
    with on_hosts(processes, Namespaces(2)) as hosts:
        # Host 1 is the second computer of robot_1. The interface `wire` stands in for the radio.
        hosts.wire(0, '10.78.0.1')
        network = {'link': 'private', 'graph_interface': hosts.INTERFACE, 'interface': 'wire'}
        start_robot(processes, hosts, 0, tmp_path, 1, **network).wait_for_output(QUORUM)
        second = look_around(processes, hosts, 1, 'second', *another_machine(tmp_path))
        second.wait_for_output('found /robot_1 consensus_node')


@pytest.mark.parametrize(
    ('network', 'named'),
    rest_in_soak(
        [
            ({'link': 'shared'}, '`link: shared` in domain 7'),
            ({'link': 'private'}, '`link: private` in domain 57'),
            ({'link': 'zenoh', 'link_domain_id': 9}, '`link: zenoh` in domain 9'),
        ]
    ),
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


@pytest.mark.soak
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
