"""A robot whose network comes up or changes after it has started."""

from __future__ import annotations

from collections.abc import Iterator
import os
import sys
import time

import pytest
import rclpy
from swarm_testing import fusion_checks
from swarm_testing.environment import network_variables
from swarm_testing.fleet import on_hosts
from swarm_testing.namespaces import Namespaces
from swarm_testing.new_address import SWARM, check_new_address
from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.patience import WAIT_S
from swarm_testing.probe_process import ProbeProcess
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.core.ros import host_addresses
from swarm_consensus.core.ros.host_addresses import LOOK_S, LOOKS, AddressWatch, reaches_other_hosts
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.core.ros.processes.middleware import FASTDDS_PROFILES, without_shared_memory
from swarm_consensus.core.settings.network_parameters import NetworkSettings

LATE, ELSEWHERE = 2, '10.77.0.33'
RESTARTS = f'this host has gained the address {ELSEWHERE} and no other robot is heard'

# Prints each participant that Cyclone DDS discovers, including itself; runs as our node or a
# foreign one.
FINDS = """
import signal, sys, time
from cyclonedds.builtin import BuiltinDataReader, BuiltinTopicDcpsParticipant
from cyclonedds.domain import DomainParticipant
from swarm_consensus.core.ros.executor import run

def find():
    signal.signal(signal.SIGTERM, signal.SIG_DFL)  # it never returns to the loop that heeds it
    participant = DomainParticipant(0)
    reader = BuiltinDataReader(participant, BuiltinTopicDcpsParticipant)
    found = set()
    while True:
        for each in reader.take(10):
            found.add(str(each.key))
            print(f'found {len(found)}', flush=True)
        time.sleep(0.1)

run(find) if sys.argv[1] == 'ours' else find()
"""


@pytest.fixture
def hosts(processes) -> Iterator[Namespaces]:
    with on_hosts(processes, Namespaces(3)) as hosts:
        yield hosts


def started(hosts: Namespaces, processes) -> RobotProcesses:
    """Start a robot on each host."""
    robots = RobotProcesses(processes, hosts.count, steady=False)
    robots.start_all(hosts=hosts)
    return robots


@pytest.mark.parametrize('wired', rest_in_soak([True, False]))
def test_robot_joins_when_its_network_interface_comes_up_late(hosts, processes, wired):
    """A robot joins once its radio is up, even if also wired, and its nodes still reach it."""
    hosts.take_address(LATE)
    if wired:
        hosts.wire(LATE, '10.78.0.1')
    with hosts.entered(LATE):
        probe = ProbeProcess(['robot_3'], 'probe')
    try:
        robots = started(hosts, processes)
        robots['robot_1'].wait_for_output('in contact with a quorum')
        probe.run(fusion_checks.hears, 'robot_3', ['robot_3'], WAIT_S)
        hosts.give_address(LATE, ELSEWHERE)
        robots['robot_3'].wait_for_output(RESTARTS)
        robots['robot_3'].wait_for_output('in contact with a quorum')
        # The probe started before the radio came up, and has not restarted.
        probe.run(fusion_checks.hears, 'robot_3', robots.names, WAIT_S)
        assert robots['robot_3'].output.count(RESTARTS) == 1
        assert robots['robot_3'].interrupt() == 0
    finally:
        probe.close()


@pytest.mark.parametrize('fixed_address', rest_in_soak([False, True]))
def test_robot_rejoins_after_ip_change_and_stays_stopped(processes, tmp_path, fixed_address):
    def launcher(file, robot):
        return [*SWARM, 'up', str(file), '--robots', robot, '--no-respawn']

    check_new_address(processes, tmp_path, launcher, fixed_address)


@pytest.mark.parametrize('heard', rest_in_soak([False, True]))
def test_standalone_inference_node_restarts_when_the_network_comes_up(processes, tmp_path, heard):
    model = mean_colour_model(tmp_path / 'mean.onnx', ['n', 3, 8, 8])
    command = [sys.executable, '-m', 'swarm_consensus.inference.node.inference_node', '--ros-args']
    command += ['-r', '__ns:=/robot_1', '-p', 'subject:=sign', '-p', f'model:={model}']
    command += ['-p', 'labels:=[a, b, c]']
    with on_hosts(processes, Namespaces(2)) as hosts:
        hosts.take_address(0)
        with hosts.entered(0):
            if heard:
                # The only robot of a swarm does not look for peers.
                RobotProcesses(processes, 1).start_all()
            node = processes.start(command, 'inference_node')
        node.wait_for_output(' a run')
        if heard:
            processes.processes[0].wait_for_output('in contact with a quorum')
        hosts.give_address(0, ELSEWHERE)
        if heard:
            time.sleep((LOOKS + 2) * LOOK_S)
            assert 'node restarts' not in node.output
            return
        node.wait_for_output(f'{ELSEWHERE} and no consensus_node is heard')
        deadline = time.monotonic() + WAIT_S
        while node.output.count(' a run') < 2:
            assert node.alive and time.monotonic() < deadline, node.output
            time.sleep(0.1)
        assert node.interrupt() == 0


def test_cyclone_node_discovers_peers_started_before_the_network_came_up(processes):
    """With Cyclone DDS, a node discovers both earlier local processes and other hosts."""
    pytest.importorskip('cyclonedds')
    with on_hosts(processes, Namespaces(2)) as hosts:

        def start(host, whose):
            environment = processes.environment | {'CYCLONEDDS_URI': ''}
            with hosts.entered(host):
                command = [sys.executable, '-c', FINDS, whose]
                started = processes.start(command, 'finds', environment)
            started.wait_for_output('found 1')
            return started

        hosts.take_address(0)
        driver, far = start(0, 'a driver'), start(1, 'a driver')
        hosts.give_address(0, ELSEWHERE)
        start(0, 'ours').wait_for_output('found 3')
        for other in (driver, far):
            other.wait_for_output('found 2')


@pytest.fixture
def no_profile(monkeypatch):
    """An earlier client may have left the profile for loopback in this process."""
    for name in FASTDDS_PROFILES:
        monkeypatch.delenv(name, raising=False)


@pytest.mark.usefixtures('no_profile')
def test_cyclone_configuration_is_restored_when_the_network_goes_down(monkeypatch):
    """The Cyclone configuration is restored, because a restart inherits the environment."""
    monkeypatch.setenv('ROS_AUTOMATIC_DISCOVERY_RANGE', 'SUBNET')
    monkeypatch.setenv('CYCLONEDDS_URI', '')
    for addresses, told in (({ELSEWHERE}, True), (set(), False)):
        monkeypatch.setattr(host_addresses, 'host_addresses', lambda it=addresses: it)
        with host_addresses.cyclone_with_loopback():
            assert bool(os.environ['CYCLONEDDS_URI']) is told
        assert os.environ['CYCLONEDDS_URI'] == ''


@pytest.mark.parametrize(
    ('reach', 'peers', 'only_here', 'out'),
    [
        ('', '', '', True),
        ('SUBNET', '', '', True),
        ('SUBNET', '', '1', False),
        ('LOCALHOST', '', '', False),
        ('LOCALHOST', '10.0.0.2', '', True),
        ('OFF', '10.0.0.2', '', False),
    ],
)
@pytest.mark.usefixtures('no_profile')
def test_static_peers_count_as_remote_discovery(monkeypatch, reach, peers, only_here, out):
    monkeypatch.setenv('ROS_AUTOMATIC_DISCOVERY_RANGE', reach)
    monkeypatch.setenv('ROS_STATIC_PEERS', peers)
    monkeypatch.setenv('ROS_LOCALHOST_ONLY', only_here)
    assert reaches_other_hosts() is out


@pytest.mark.usefixtures('no_profile')
def test_localhost_dds_profile_does_not_count_as_remote_discovery(monkeypatch, tmp_path):
    network = NetworkSettings(0, 'localhost', (), '', 'rmw_fastrtps_cpp', 'default')
    for name, text in network_variables(without_shared_memory(network), tmp_path).items():
        monkeypatch.setenv(name, text)
    assert os.environ['ROS_AUTOMATIC_DISCOVERY_RANGE'] == 'SYSTEM_DEFAULT'
    assert not reaches_other_hosts()


class Told(ManagedNode):
    """A node that records the reasons for its restarts instead of restarting."""

    def __init__(self) -> None:
        super().__init__('told')
        self.reasons: list[str] = []

    def restart_process(self, reason: str) -> None:
        self.reasons.append(reason)


@pytest.fixture
def node(ros_environment, monkeypatch) -> Iterator[Told]:
    for name, value in ros_environment.items():
        monkeypatch.setenv(name, value)
    rclpy.init()
    made = Told()
    yield made
    destroy_last_node(made)
    rclpy.shutdown()


@pytest.mark.parametrize(
    ('known', 'looks', 'alone', 'anew'),
    [
        ([], [['a'], ['a']], True, True),
        (['w'], [['w', 'a'], ['w', 'a']], True, True),
        (['a'], [['b'], ['b']], True, True),
        # A lost address may come back, and a new one may still change.
        (['w', 'a'], [['w'], ['w']], True, False),
        ([], [['a'], ['b'], ['a']], True, False),
        ([], [[], []], True, False),
        # No restart is needed while peers are reachable.
        ([], [['a'], ['a'], ['a']], False, False),
        (['a'], [['b'], ['b']], False, False),
        # The missing peer may itself be reconnecting.
        ([], [['a'], ['a'], ['a']], [True, False, True], False),
        ([], [['a'], ['a'], ['a']], [False, True, True], True),
    ],
)
def test_address_change_restarts_a_node_only_when_needed(node, known, looks, alone, anew):
    node.start()
    given = iter([frozenset(each) for each in looks])
    alone = iter([alone] * len(looks) if isinstance(alone, bool) else alone)
    watch = AddressWatch(
        node, frozenset(known), lambda: next(alone), 'nobody is heard', lambda: next(given)
    )
    for _ in looks:
        watch.check_addresses()
    watch.close()
    assert bool(node.reasons) is anew


def test_a_node_under_a_lifecycle_manager_is_not_restarted_for_a_changed_address(node):
    node.autostart = False
    node.start()
    watch = AddressWatch(node, frozenset('a'), lambda: True, 'alone', lambda: frozenset('b'))
    for _ in range(LOOKS):
        watch.check_addresses()
    watch.close()
    assert not node.reasons
