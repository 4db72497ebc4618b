"""Tests that forked programs behave like ordinary processes and also start without a server."""

from __future__ import annotations

from collections.abc import Iterator
import json
import os
from pathlib import Path
import select
import signal
import subprocess
import sys
import time

import pytest

from swarm_consensus.core.ros.processes.child_process import ChildProcess, ProcessCommand
from swarm_consensus.core.ros.processes.fork_server import ForkServer, server_for
from swarm_consensus.core.ros.processes.forked import PRELOADED
from swarm_consensus.core.ros.processes.system_calls import pidfd_open

pytestmark = pytest.mark.skipif(sys.platform != 'linux', reason='as on Linux alone')

PROGRAM = """
import json, os, signal, sys, time
from pathlib import Path
sys.stdout.reconfigure(errors='backslashreplace')  # fails where it takes a pipe for a file
print(json.dumps({
    'pid': os.getpid(), 'parent': os.getppid(), 'session': os.getsid(0), 'name': __name__,
    'arguments': sys.argv[1:], 'variable': os.environ.get('VARIABLE'), 'folder': os.getcwd(),
    'home': os.environ.get('HOME'), 'blocked': sorted(signal.pthread_sigmask(0, ())),
    'shown': Path('/proc/self/cmdline').read_text().strip(chr(0)).split(chr(0)),
    'ready': 'swarm_consensus.core.loop.robot' in sys.modules, 'input': sys.stdin.read(),
}))
print('last words', file=sys.stderr)
while sys.argv[1] == 'wait':
    time.sleep(0.05)  # signal.pause() would miss a signal that arrives just before it
sys.exit(3)
"""


@pytest.fixture
def program(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """Write a module to the test directory, change into it, and return the module name."""
    (tmp_path / 'told.py').write_text(PROGRAM)
    monkeypatch.chdir(tmp_path)
    return 'told'


@pytest.fixture(scope='module')
def server() -> Iterator[ForkServer]:
    with ForkServer() as server:
        yield server


@pytest.mark.slow
def test_forked_program_behaves_like_ordinary_process(
    server: ForkServer, program: str, tmp_path: Path
) -> None:
    command = (sys.executable, '-m', program, 'a', 'b c')
    process = server.start(command, {'VARIABLE': 'é'}, signals_wait=True)
    told, last = process.stdout.read().decode().splitlines()
    assert process.wait() == 3
    assert last == 'last words'
    assert json.loads(told) == {
        'pid': process.pid,
        'parent': os.getpid(),
        'session': process.pid,
        'name': '__main__',
        'arguments': ['a', 'b c'],
        'variable': 'é',
        'folder': str(tmp_path),
        'home': None,
        'blocked': [signal.SIGINT, signal.SIGTERM],
        'shown': [*command],
        'ready': True,
        'input': '',
    }
    process.stdout.close()


@pytest.mark.slow
def test_program_without_signal_handler_stops_without_traceback(
    server: ForkServer, program: str
) -> None:
    process = server.start((sys.executable, '-m', program, 'wait'), {})
    with process.stdout as output:
        output.readline()
        assert output.readline() == b'last words\n'
        os.kill(process.pid, signal.SIGINT)
        assert output.read() == b''
    assert process.wait() == 130


def test_program_starts_normally_without_fork_server(program: str) -> None:
    command = ProcessCommand('a/told', 'a', (sys.executable, '-m', program, 'a'))
    with ForkServer() as server:
        os.kill(server.pid, signal.SIGKILL)
        process = ChildProcess(command, server)
    while process.exit_code() is None:
        time.sleep(0.01)
    told, last = process.last_lines()
    assert (process.exit_code(), last) == (3, 'last words')
    assert not json.loads(told)['ready']
    process.release()


@pytest.mark.slow
def test_forked_program_dies_with_requester_not_with_server(program: str) -> None:
    code = (
        'import os, signal, sys\n'
        'from swarm_consensus.core.ros.processes.fork_server import ForkServer\n'
        'with ForkServer() as server:\n'
        f"    process = server.start([sys.executable, '-m', {program!r}, 'wait'], os.environ)\n"
        'print(process.stdout.readline().decode(), flush=True)\n'
        'signal.pause()\n'
    )
    with subprocess.Popen([sys.executable, '-c', code], stdout=subprocess.PIPE) as asker:
        assert asker.stdout is not None
        pid = json.loads(asker.stdout.readline())['pid']
        left = pidfd_open(pid)
        asker.kill()
    try:
        # A pidfd becomes readable when its process exits.
        assert select.select([left], [], [], 20.0)[0]
    finally:
        os.close(left)


def test_no_fork_server_for_few_or_external_programs() -> None:
    ours = (sys.executable, '-m', 'told')
    with server_for([ours, ours, ('/bin/true',)]) as server:
        assert server is None


@pytest.mark.slow
def test_preloaded_modules_start_no_thread_and_load_no_ros() -> None:
    """Forking does not copy threads, and ROS libraries start threads when loaded."""
    code = (
        'import importlib, os, sys\n'
        f'for name in {PRELOADED!r}: importlib.import_module(name)\n'
        "print(len(os.listdir('/proc/self/task')), 'rclpy' in sys.modules)\n"
    )
    # OpenBLAS is fork-safe: it stops its threads before a fork and restarts them.
    environment = {**os.environ, 'OPENBLAS_NUM_THREADS': '1'}
    done = subprocess.run([sys.executable, '-c', code], env=environment, capture_output=True)
    assert done.stdout.split() == [b'1', b'False'], done.stderr.decode()
