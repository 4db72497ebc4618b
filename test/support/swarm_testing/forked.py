"""
Forks the Python programs of tests from a process that has preloaded the node imports.

Tests run robots only briefly, so imports would otherwise take most of their time. Only
`python -m MODULE` is forked; use `-c` or a file for a program that needs a new interpreter.
"""

from __future__ import annotations

import atexit
from collections.abc import Mapping, Sequence
import io
import os
from pathlib import Path
import select
import signal
import subprocess
import sys
import threading

from swarm_consensus.core.ros.processes.fork_server import ForkedProcess, ForkServer, can_be_forked
from swarm_consensus.core.ros.processes.system_calls import pidfd_open
from swarm_testing.namespaces import current_namespace

# Prefixes of variables that Python or the dynamic loader reads at startup.
_EARLY = ('LD_', 'PYTHON')
_USUAL = {'PYTHONUNBUFFERED': '1'}
# Some robots import test code. This path shadows no other module, so all robots may have it.
_SUPPORT = {'PYTHONPATH': str(Path(__file__).parents[1])}


def _network() -> str:
    """Return the network namespace of this thread."""
    return os.readlink('/proc/thread-self/ns/net') if sys.platform == 'linux' else ''


# A forked child runs in the server's network namespace, not in that of the calling thread.
_HOME = _network()


class ForkedChild:
    """Thread-safe `subprocess.Popen` interface for a forked process."""

    def __init__(self, process: ForkedProcess) -> None:
        self.pid = process.pid
        self.stdout = io.TextIOWrapper(process.stdout, errors='replace')
        self._process = process
        self._ended = pidfd_open(process.pid)
        self._lock = threading.Lock()

    def poll(self) -> int | None:
        with self._lock:
            if self._process.returncode is None and self._is_over(0.0):
                self._process.wait()
                os.close(self._ended)
            return self._process.returncode

    def wait(self, timeout: float) -> int:
        if self.poll() is None and not self._is_over(timeout):
            raise subprocess.TimeoutExpired(str(self.pid), timeout)
        code = self.poll()
        assert code is not None
        return code

    def send_signal(self, number: signal.Signals) -> None:
        if self.poll() is None:
            os.kill(self.pid, number)

    def terminate(self) -> None:
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)

    def _is_over(self, timeout: float) -> bool:
        waiting = select.poll()
        waiting.register(self._ended, select.POLLIN)
        return bool(waiting.poll(timeout * 1000.0))


class _LazyServer:
    """A fork server, created on first use."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._server: ForkServer | None = None

    def start(self, command: Sequence[str], environment: Mapping[str, str]) -> ForkedChild | None:
        """Start a program; return None if the server times out, as on a very busy machine."""
        with self._lock:
            if self._server is None:
                self._server = ForkServer(_SUPPORT)
                atexit.register(self._server.close)
            try:
                return ForkedChild(self._server.start(command, environment))
            except OSError:
                self._server.close()
                self._server = None
                return None


_home_server = _LazyServer()
# This one runs in the namespace of its first user, so each of its forks must enter a namespace.
_hosts_server = _LazyServer()


def start(
    command: Sequence[str], environment: Mapping[str, str]
) -> subprocess.Popen[str] | ForkedChild:
    """Start a program in its own session, with stderr merged into stdout."""
    ours = _early(os.environ) | _USUAL
    usual = _early(environment) in (ours, ours | _SUPPORT)
    if usual and can_be_forked(command) and (forked := _fork(command, environment)):
        return forked
    return subprocess.Popen(
        list(command),
        env=dict(environment),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors='replace',
        start_new_session=True,
    )


def _fork(command: Sequence[str], environment: Mapping[str, str]) -> ForkedChild | None:
    """Fork a program into the network namespace of this thread; return None if that fails."""
    if _network() == _HOME:
        return _home_server.start(command, environment)
    namespace = current_namespace()
    if namespace is None:
        return None
    entering = [sys.executable, '-m', 'swarm_testing.in_namespace', str(namespace), *command[2:]]
    return _hosts_server.start(entering, environment)


def _early(environment: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in environment.items() if name.startswith(_EARLY)}
