"""The command of a systemd unit, run with the unit's environment and a socket for readiness."""

from __future__ import annotations

from collections.abc import Iterator
import json
import os
from pathlib import Path
import re
import shlex
import signal
import socket
import subprocess
import sys
import time

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import Process, ProcessGroup

FILE = 'swarm: boot\nrobots: [a, b, c]\nstorage: {folder: state}\nvelocity_gate: {enabled: true}\n'


@pytest.fixture
def manager() -> Iterator[socket.socket]:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as receiver:
        receiver.bind('')  # an unused abstract address
        receiver.settimeout(WAIT_S)
        yield receiver


def start(processes: ProcessGroup, folder: Path, manager: socket.socket, robot: str) -> Process:
    """Start a robot as systemd would."""
    (folder / 'swarm.yaml').write_text(FILE)
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'service', 'install']
    command += [str(folder / 'swarm.yaml'), '--robots', robot, '--log-format', 'json', '--print']
    unit = subprocess.check_output(command, env=processes.environment, text=True)

    def words(key: str) -> list[str]:
        return shlex.split(' '.join(re.findall(f'^{key}=(.*)', unit, re.M)).replace('%%', '%'))

    assert words('RestartPreventExitStatus') == ['2']
    environment = dict(each.split('=', 1) for each in words('Environment'))
    environment['NOTIFY_SOCKET'] = '@' + manager.getsockname()[1:].decode()
    assert words('WatchdogSec') == ['5min']
    environment['WATCHDOG_USEC'] = '300000000'
    program, *arguments = words('ExecStart')
    there = ['env', '-C', *words('WorkingDirectory'), program.removeprefix(':'), *arguments]
    return processes.start(there, 'service', environment)


def receive_until(manager: socket.socket, wanted: str) -> list[str]:
    received: list[str] = []
    deadline = time.monotonic() + WAIT_S
    while wanted not in received:
        assert time.monotonic() < deadline, received
        received.append(manager.recv(4096).decode())
    return received


def test_service_notifies_readiness_without_peers_but_not_if_misconfigured(
    processes: ProcessGroup, tmp_path: Path, manager: socket.socket
) -> None:
    service = start(processes, tmp_path, manager, 'a')
    received = receive_until(manager, 'READY=1')
    assert 'WATCHDOG=1' in received
    assert [x for x in received if x.startswith('STATUS')][-1] == 'STATUS=2 of 2 nodes run'
    os.kill(service.pid, signal.SIGTERM)
    receive_until(manager, 'STOPPING=1')
    assert service.wait() == 0
    records = [json.loads(line) for line in service.output.splitlines()]
    assert ('info', 'a', 'consensus_node') in {(x['level'], x['robot'], x['node']) for x in records}
    assert records[-1]['message'] == 'all ended'

    # The storage of another robot is an error that no restart fixes.
    (tmp_path / 'state' / 'boot' / 'a').rename(tmp_path / 'state' / 'boot' / 'b')
    service = start(processes, tmp_path, manager, 'b')
    received = receive_until(manager, 'STOPPING=1')
    assert 'READY=1' not in received
    assert '1 of 2 nodes run; b/consensus_node not restarted' in ' '.join(received)
    assert service.wait() == 2
