"""The commands that `swarm init` prints, run on hosts in network namespaces."""

from __future__ import annotations

import os
from pathlib import Path
import shlex
import shutil
import subprocess
import sys
import time

import pytest
from swarm_testing.doctor import doctor
from swarm_testing.environment import UNWANTED
from swarm_testing.fleet import on_hosts
from swarm_testing.namespaces import Namespaces
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.processes import Process, ProcessGroup

from swarm_consensus.core.ros.processes.middleware import FASTDDS_PROFILES
from swarm_consensus.core.settings.swarm_file import load_swarm

SWARM = [sys.executable, '-m', 'swarm_consensus.cli.main']
# Runs the remote command in a directory that has the name of the host.
SSH = 'ssh() { mkdir -p "../$1" && cd "../$1" && sh -c "$2"; }\n'
OWN_NODE = """
import rclpy
from swarm_consensus.msg import SwarmStatus
rclpy.init()
node = rclpy.create_node('own')
node.create_subscription(SwarmStatus, '/robot_1/swarm_status', lambda _: print('hears'), 1)
rclpy.spin(node)
"""


def test_init_commands_start_two_robots_and_a_laptop_on_a_network(
    repository: Path, processes: ProcessGroup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (laptop := tmp_path / 'fleet').mkdir()
    shutil.copy(repository / 'models' / 'objects.onnx', laptop)
    options = ['--robots', '2', '--network', '--model', 'objects.onnx', '--labels', 'a,b,c,d']
    printed = subprocess.check_output([*SWARM, 'init', *options], cwd=laptop, text=True)
    commands = [line.strip() for line in printed.splitlines() if line.startswith('  ')]
    for copy in (each for each in commands if each.startswith('tar ')):
        subprocess.run(['bash', '-o', 'pipefail', '-c', SSH + copy], cwd=laptop, check=True)
    directory = next(each for each in commands if each.startswith('cd ')).removeprefix('cd ~/')

    with on_hosts(processes, Namespaces(3)) as hosts:

        def start(host: int, verb: str, *more: str) -> Process:
            robot = f'robot_{host + 1}'
            monkeypatch.chdir(laptop if host == 2 else tmp_path / robot / directory)
            line = next(each for each in commands if each.startswith(f'swarm {verb} '))
            words = shlex.split(line.replace('robot_1', robot))[1:]
            with hosts.entered(host):
                return processes.start([*SWARM, *words, *more], f'{verb} on host {host}')

        for host in (0, 1):
            assert start(host, 'check').wait() == 0
            assert sorted(os.listdir('keys')) == ['public.yaml', f'robot_{host + 1}.key']
        robots = [start(host, 'up') for host in (0, 1)]
        for robot in robots:
            assert 'leads' in robot.wait_for_output('ready after')
        for key in (laptop / 'keys').glob('robot_*.key'):
            key.unlink()
        deadline = time.monotonic() + WAIT_S
        # On a busy machine, one look may end before the station has found the robots.
        while (top := start(2, 'top', '--once')).wait() or 'follower' not in top.output:
            assert time.monotonic() < deadline, top.output

        def start_own_node(name: str, first: str) -> Process:
            monkeypatch.chdir(tmp_path / 'robot_1' / directory)
            Path(name).write_text(OWN_NODE)
            unwanted = (*UNWANTED, *FASTDDS_PROFILES)
            plain = {key: text for key, text in os.environ.items() if key not in unwanted}
            script = f'{first} && exec {shlex.quote(sys.executable)} -u {name}'
            with hosts.entered(0):
                return processes.start(['bash', '-c', script], name, plain)

        def named_by_doctor() -> list[tuple[tuple[str, ...], str]]:
            laptop_shell = ['ip', 'netns', 'exec', hosts.names[2]]
            output = doctor(laptop / 'swarm.yaml', prefix=laptop_shell, ignore=())
            return [(x.robots, x.text) for x in output.findings if x.code == 'node-open']

        source = next(each for each in commands if each.startswith('source '))
        start_own_node('confined.py', source).wait_for_output('hears')
        domain = load_swarm(laptop / 'swarm.yaml').network.domain_id
        start_own_node('plain.py', f'export ROS_DOMAIN_ID={domain}').wait_for_output('hears')
        warning = robots[0].wait_for_output('can control the robot through plain.py (pid')
        assert f'`swarm init --env swarm.yaml`, and restart it after `{source}`' in warning
        ((named, text),) = wait_until(named_by_doctor)
        assert named == ('robot_1',)
        assert text.count('(pid') == 1 and 'plain.py' in text
        assert 'can control' not in robots[1].output
