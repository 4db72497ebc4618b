"""The set-up of `swarm init --hosts` with host names survives the events of an ordinary week."""

from __future__ import annotations

import json
import os
from pathlib import Path
import shutil
import signal
import subprocess
import sys
import time

import pytest
from swarm_testing.doctor_fleet import until
from swarm_testing.fleet import on_hosts
from swarm_testing.namespaces import Namespaces, ip
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses, names

SWARM = [sys.executable, '-m', 'swarm_consensus.cli.main']
LAPTOP = 3
MOUNT = 'mount --bind hosts /etc/hosts && mount --bind nsswitch /etc/nsswitch.conf && exec "$@"'


class Site:
    """Three robots and a laptop without multicast. As with mDNS, only running hosts have a name."""

    def __init__(self, processes, hosts, directory):
        self.processes, self.hosts, self.directory = processes, hosts, directory
        self.addresses = {}
        self.writes = 0
        self.robots = RobotProcesses.from_swarm_up(processes, names(LAPTOP), Path('swarm.yaml'))
        (directory / 'nsswitch').write_text('passwd: files\ngroup: files\nhosts: files\n')
        self.name(LAPTOP, hosts.address(LAPTOP))
        for host in range(hosts.count):
            ip('link', 'set', f'{hosts.tag}v{host}', 'type', 'bridge_slave', 'mcast_flood', 'off')
            (directory / f'tmp{host}').mkdir()
        peers = ','.join(f'host{host}.local' for host in range(LAPTOP))
        assert self.run('init', '.', '--name', 'depot', '--network', '--hosts', peers) == 0

    def name(self, host, address):
        self.addresses[host] = address
        lines = [f'{each} host{number}.local\n' for number, each in self.addresses.items()]
        (self.directory / 'hosts').write_text(''.join(['127.0.0.1 localhost\n', *lines]))

    def on(self, host):
        """Return the prefix of a command that runs on a host."""
        variables = f'TMPDIR={self.directory}/tmp{host}', f'XDG_STATE_HOME={self.directory}/{host}'
        network = 'ip', 'netns', 'exec', self.hosts.names[host]
        return [*network, 'env', '-C', str(self.directory), *variables, 'sh', '-c', MOUNT, 'sh']

    def run(self, *words):
        command = [*self.on(LAPTOP), *SWARM, *words]
        return subprocess.run(command, env=self.processes.environment, timeout=WAIT_S).returncode

    def boot(self, host):
        self.name(host, self.hosts.address(host))
        self.robots.start(f'robot_{host + 1}', wrapper=self.on(host))

    def node(self, host):
        """Return the process id of a robot's consensus_node."""
        (lock,) = (self.directory / str(host)).rglob(f'robot_{host + 1}/lock')
        return json.loads(lock.read_text())['pid']

    def write_at(self, host):
        self.writes += 1
        words = 'kv', 'put', 'count', str(self.writes), '--swarm-file', 'swarm.yaml'
        deadline = time.monotonic() + WAIT_S
        while self.run(*words, '--robot', f'robot_{host + 1}'):
            assert time.monotonic() < deadline

    def doctor(self, heard, *codes):
        """Wait until the doctor hears these robots, and reports these codes and no other."""
        return until(
            lambda result: len(result.heard) == heard and result.codes == sorted(codes),
            'swarm.yaml',
            prefix=self.on(LAPTOP),
            environment=self.processes.environment,
            ignore=('disk-temporary', 'send-buffer-small', 'receive-buffer-small'),
        )


@pytest.mark.soak
def test_fleet_with_host_names_survives_an_absent_robot_a_cleaned_tmp_and_a_new_address(
    processes, tmp_path
):
    with on_hosts(processes, Namespaces(LAPTOP + 1)) as hosts:
        site = Site(processes, hosts, tmp_path)

        hosts.take_address(2)
        for host in (0, 1):
            site.boot(host)
        site.robots.wait_for_quorum()
        site.write_at(0)
        off = site.doctor(2, 'host-unreachable').findings
        assert any('host2.local' in each.text and each.robots == ('robot_3',) for each in off)

        hosts.give_address(2, hosts.address(2))
        bystander = site.node(0)
        site.boot(2)
        site.write_at(2)
        site.doctor(3)

        shutil.rmtree(tmp_path / 'tmp1')
        (tmp_path / 'tmp1').mkdir()
        killed = site.node(1)
        os.kill(killed, signal.SIGKILL)
        site.write_at(1)
        assert site.node(1) != killed
        site.doctor(3)

        hosts.take_address(2)
        hosts.give_address(2, '10.77.0.33')
        site.name(2, '10.77.0.33')
        site.write_at(2)
        site.doctor(3)
        assert site.node(0) == bystander
