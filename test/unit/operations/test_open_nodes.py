"""Which bound sockets make a node open, and what the doctor says of them. /proc is a stand-in."""

from __future__ import annotations

from pathlib import Path
import socket
import struct

import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.polling import wait_until

from swarm_consensus.core.health.machine import MachineReport
from swarm_consensus.core.health.open_nodes import NAMES_MAX, OpenNodes
from swarm_consensus.core.ros import open_nodes
from swarm_consensus.core.ros.open_nodes import OpenNodeWatch, find_open_nodes
from swarm_consensus.core.ros.sockets import bound_sockets
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.operations.doctor.open_nodes import examine_open_nodes, observe_open_nodes
from swarm_consensus.operations.doctor.statuses import NodeStatus

RADIO, CABLE, GROUP = '10.0.0.2', '192.168.186.3', '239.255.0.1'
NETWORK = NetworkSettings(middleware='rmw_fastrtps_cpp', graph_interface='usb0')


class Proc:
    def __init__(self, root: Path) -> None:
        self.root = root
        self._inode = 0
        (root / 'net').mkdir()
        for table in ('udp', 'udp6', 'tcp'):
            (root / 'net' / table).write_text('header\n')

    def run(self, pid, *sockets, command='/opt/driver', library='', table='udp') -> None:
        """Add a process with sockets, each an address and a port; a pid of None hides it."""
        directory = self.root / str(pid)
        (directory / 'fd').mkdir(parents=True)
        (directory / 'cmdline').write_text(command.replace(' ', '\0') + '\0')
        (directory / 'maps').write_text(library)
        for address, port in sockets:
            self._inode += 1
            (directory / 'fd' / str(self._inode)).symlink_to(f'socket:[{self._inode}]')
            is_v6 = ':' in address
            packed = socket.inet_pton(socket.AF_INET6 if is_v6 else socket.AF_INET, address)
            digits = ''.join(f'{word:08X}' for (word,) in struct.iter_unpack('=I', packed))
            state = '07' if table == 'udp' else '0A'
            with (self.root / 'net' / (table + '6' * is_v6)).open('a') as file:
                print(
                    f'0: {digits}:{port:04X} 0:0 {state} 0:0 0:0 0 1001 0 {self._inode}', file=file
                )


@pytest.fixture
def proc(tmp_path, monkeypatch):
    monkeypatch.setattr(bound_sockets, 'PROC', tmp_path)
    monkeypatch.setattr(open_nodes, 'addresses_except', lambda _: {RADIO})
    return Proc(tmp_path)


@pytest.mark.parametrize(
    ('sockets', 'library', 'is_open', 'receives_only'),
    [
        ([('0.0.0.0', 7410), ('127.0.0.1', 40000)], '', True, False),
        ([('0.0.0.0', 7400)], '', True, False),
        ([(RADIO, 7411)], '', True, False),
        ([('::', 7410)], '', True, False),
        ([('127.0.0.1', 7410), ('::1', 7410), ('0.0.0.0', 2368)], '', False, False),
        ([('0.0.0.0', 7660)], '', False, False),
        ([(GROUP, 7400)], '', False, False),
        ([(GROUP, 7400), (CABLE, 7410)], '', False, True),
        ([('0.0.0.0', 7400), (RADIO, 40000)], 'libddsc.so', True, False),
        ([('0.0.0.0', 7410), ('127.0.0.1', 40000)], 'libddsc.so', False, True),
    ],
)
def test_a_node_is_judged_by_its_sockets(proc, sockets, library, is_open, receives_only):
    proc.run(12, *sockets, library=library)
    names = ('driver (pid = 12)',) * is_open
    assert find_open_nodes(NETWORK, 0) == OpenNodes(0, names, len(names), receives_only)


def test_the_router_counts_only_with_rmw_zenoh(proc):
    proc.run(12, ('0.0.0.0', 7447), table='tcp')
    assert not find_open_nodes(NETWORK, 5).names
    assert find_open_nodes(NetworkSettings(middleware='rmw_zenoh_cpp'), 5).names


@pytest.mark.parametrize(
    ('pid', 'command', 'expected'),
    [
        (12, 'python3 -u /home/me/follow.py --password x', 'through follow.py (pid = 12):'),
        (12, 'python3 -c password', 'through python3 (pid = 12):'),
        (12, '/opt/driver --ros-args -r __node:=lidar', 'through lidar (pid = 12):'),
        (12, 'python3 -c main() --name ros2-daemon', '&& ros2 daemon stop`'),
        (None, 'driver', 'user 1001 or of a container'),
    ],
)
def test_the_finding_names_the_process_without_its_arguments(proc, pid, command, expected):
    proc.run(pid, ('0.0.0.0', 7410), command=command)
    assert expected in str(find_open_nodes(NETWORK, 0).finding())


def test_the_watch_follows_the_machine_and_bounds_its_report(proc, monkeypatch):
    monkeypatch.setattr(open_nodes, 'PERIOD_S', 0.0)
    watch = OpenNodeWatch(NETWORK, 0)
    assert watch.current() == OpenNodes(0)
    for pid in range(NAMES_MAX + 2):
        proc.run(pid + 1, ('0.0.0.0', 7410 + pid))
    wait_until(lambda: watch.current().names)
    assert watch.current().finding().text.endswith(' and 2 more')
    (proc.root / 'net' / 'udp').unlink()
    wait_until(lambda: watch.current().problem)


@produces('node-open')
def test_the_doctor_reports_each_machine_once_and_says_where_it_could_not_look(tmp_path):
    def statuses(report):
        machine = MachineReport(0, '/d', '', 1, None, None, open_nodes=report)
        return [NodeStatus('/a', 0, '', {}, machine=machine)]

    here = OpenNodes(0, ('driver (pid = 12)',), 1)
    heard = {
        'a': statuses(here),
        'b': statuses(OpenNodes(0, problem='hidden')),
        'c': statuses(OpenNodes(0, receives_only=True)),
        'd': [],
    }
    swarm = parse_swarm('swarm: team\nrobots: 1\n', tmp_path / 'my team.yaml')
    result = examine_open_nodes(swarm, heard, here)
    (finding,) = result.findings
    assert finding.robots == ('a',)
    assert "`swarm init --env 'my team.yaml'`" in finding.fix
    assert "`source 'my team.env.sh'`" in finding.fix
    silent, hidden, firewall = result.unexamined
    assert silent.startswith('open nodes on d: ')
    assert hidden == 'open nodes on b: hidden'
    assert '7400-7649' in firewall


def test_an_open_swarm_is_not_examined(proc):
    swarm = parse_swarm('swarm: team\nrobots: 1\nnetwork: {open: true}\n', 'swarm.yaml')
    assert observe_open_nodes(swarm) is None
