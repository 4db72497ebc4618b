"""Robots on separate hosts whose peer names or interface come late, and cloned hosts."""

from __future__ import annotations

import os
from pathlib import Path
import socket
import sys

import pytest
from swarm_testing.fleet import on_hosts
from swarm_testing.link_robots import start_robot
from swarm_testing.namespaces import Namespaces, ip
from swarm_testing.new_address import SWARM
from swarm_testing.patience import WAIT_S
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.core.settings.network_parameters import NetworkSettings

QUORUM = 'in contact with a quorum'
CYCLONE = """
import os, sys, time
from swarm_consensus.core.ros.processes.named_peers import resolved_peers, static_peers
from cyclonedds.builtin import BuiltinDataReader, BuiltinTopicDcpsParticipant
from cyclonedds.domain import DomainParticipant
with resolved_peers(0):
    peers = ''.join(f'<Peer address="{each}"/>' for each in static_peers())
# rmw_cyclonedds_cpp adds these settings.
os.environ['CYCLONEDDS_URI'] += (
    ',<Discovery><ParticipantIndex>auto</ParticipantIndex><MaxAutoParticipantIndex>32'
    f'</MaxAutoParticipantIndex><Peers>{peers}</Peers><SPDPInterval>1 s</SPDPInterval></Discovery>'
)
participant = DomainParticipant(0)
reader = BuiltinDataReader(participant, BuiltinTopicDcpsParticipant)
while True:
    print('participants', len(reader.read(10)), flush=True)
    time.sleep(0.2)
"""


class HostsFile:
    """The only source of names for the commands that start with `prefix`."""

    def __init__(self, folder: Path, name: str) -> None:
        self._path, switch = folder / f'{name}.hosts', folder / f'{name}.nsswitch'
        switch.write_text('passwd: files\ngroup: files\nhosts: files\n')
        self.write()
        script = 'mount --bind $0 /etc/hosts && mount --bind $1 /etc/nsswitch.conf && shift && '
        self.prefix = ['unshare', '-m', 'sh', '-c', script + 'exec "$@"']
        self.prefix += [str(self._path), str(switch)]

    def write(self, *lines: str) -> None:
        self._path.write_text('\n'.join(['127.0.0.1 localhost', *lines, '']))


def block_multicast(hosts):
    for host in range(hosts.count):
        ip('link', 'set', f'{hosts.tag}v{host}', 'type', 'bridge_slave', 'mcast_flood', 'off')


@pytest.mark.parametrize(
    'network',
    rest_in_soak(
        [
            {'link': 'shared', 'discovery': 'localhost'},
            {'link': 'shared', 'interface': Namespaces.INTERFACE},
            {'link': 'private'},
            {'link': 'zenoh'},
        ]
    ),
    ids=['localhost', 'interface', 'private', 'zenoh'],
)
def test_late_or_changed_peer_hostname_needs_no_restart(processes, tmp_path, network):
    network = {**network, 'static_peers': ['other.lan']}
    # Only robot_1 ever resolves a name, so it must be the one that finds robot_2.
    names, no_names = HostsFile(tmp_path, 'first'), HostsFile(tmp_path, 'second')
    with on_hosts(processes, Namespaces(2)) as hosts:
        block_multicast(hosts)
        first = start_robot(processes, hosts, 0, tmp_path, 2, names.prefix, **network)
        second = start_robot(processes, hosts, 1, tmp_path, 2, no_names.prefix, **network)
        for robot in (first, second):
            robot.wait_for_output('static peer other.lan: the name does not resolve')
        assert QUORUM not in first.output
        names.write('::1 other.lan', f'{hosts.address(1)} other.lan')
        second.wait_for_output(QUORUM)

        assert second.interrupt() == 0
        hosts.take_address(1)
        hosts.give_address(1, '10.77.0.22')
        names.write('10.77.0.22 other.lan')
        second = start_robot(processes, hosts, 1, tmp_path, 2, no_names.prefix, **network)
        second.wait_for_output(QUORUM)
        assert 'restarts' not in first.output
        assert first.interrupt() == 0


@pytest.mark.soak
def test_a_connected_zenoh_robot_connects_to_a_name_that_resolves_late(processes, tmp_path):
    names = HostsFile(tmp_path, 'first')
    with on_hosts(processes, Namespaces(3)) as hosts:
        block_multicast(hosts)
        peers = [hosts.address(1), 'third.lan']
        first = start_robot(
            processes, hosts, 0, tmp_path, 3, names.prefix, link='zenoh', static_peers=peers
        )
        _, third = (start_robot(processes, hosts, n, tmp_path, 3, link='zenoh') for n in (1, 2))
        first.wait_for_output(QUORUM)
        assert 'robot_3 is reachable' not in first.output
        names.write(f'{hosts.address(2)} third.lan')
        third.wait_for_output(QUORUM)


def test_cyclone_starts_without_its_interface_and_resolves_a_peer_name_late(processes, tmp_path):
    pytest.importorskip('cyclonedds')
    files = [HostsFile(tmp_path, name) for name in 'ab']
    with on_hosts(processes, Namespaces(2)) as hosts:
        block_multicast(hosts)

        def start(host, interface):
            network = NetworkSettings(
                discovery='subnet', static_peers=('other.lan',), interface=interface
            )
            variables = {**os.environ, **middleware.environment(network)}
            with hosts.entered(host):
                words = [*files[host].prefix, sys.executable, '-c', CYCLONE]
                process = processes.start(words, f'{interface}{host}', variables)
            process.wait_for_output('participants 1')
            return process

        start(0, 'wlan0')
        processes.end()
        _, second = (start(host, hosts.INTERFACE) for host in (0, 1))
        assert 'participants 2' not in second.output
        files[0].write(f'{hosts.address(1)} other.lan')
        second.wait_for_output('participants 2')


@pytest.mark.soak
@pytest.mark.parametrize('link', ['private', 'shared'])
def test_cloned_host_is_ready_before_its_interface_is_up_and_then_joins(processes, tmp_path, link):
    """Both hosts have the /etc/machine-id of this machine."""
    file = tmp_path / 'swarm.yaml'
    network = f'{{discovery: subnet, interface: {Namespaces.INTERFACE}, link: {link}, open: true}}'
    file.write_text(f'swarm: depot\nrobots: 2\nstorage: {{folder: state}}\nnetwork: {network}\n')
    with (
        on_hosts(processes, Namespaces(2)) as hosts,
        socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd,
    ):

        def start(host, **variables):
            with hosts.entered(host):
                words = [*SWARM, 'up', str(file), '--robots', f'robot_{host + 1}']
                return processes.start(words, words[-1], os.environ | variables)

        systemd.bind(str(tmp_path / 'notify'))
        systemd.settimeout(WAIT_S)
        hosts.take_address(0)
        robots = [start(0, NOTIFY_SOCKET=systemd.getsockname()), start(1)]
        while b'READY=1' not in systemd.recv(4096):
            pass
        hosts.give_address(0, hosts.address(0))
        for robot in robots:
            robot.wait_for_output('ready after')
