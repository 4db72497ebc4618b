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
from swarm_testing.fleet import on_hosts
from swarm_testing.namespaces import Namespaces
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import Process, ProcessGroup

SWARM = [sys.executable, '-m', 'swarm_consensus.cli.main']
# Runs the remote command in a directory that has the name of the host.
SSH = 'ssh() { mkdir -p "../$1" && cd "../$1" && sh -c "$2"; }\n'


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
        for robot in [start(host, 'up') for host in (0, 1)]:
            assert 'leads' in robot.wait_for_output('ready after')
        for key in (laptop / 'keys').glob('robot_*.key'):
            key.unlink()
        deadline = time.monotonic() + WAIT_S
        # On a busy machine, one look may end before the station has found the robots.
        while (top := start(2, 'top', '--once')).wait() or 'follower' not in top.output:
            assert time.monotonic() < deadline, top.output
