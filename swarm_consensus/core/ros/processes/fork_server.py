"""
Fork server that starts several Python programs while importing their modules only once.

A clean process imports the modules that all nodes need, then forks each node. The requesting
process becomes the parent of the new one, which has its own environment, output, session and
command line. This is only an optimization: if a fork fails, the program can be started normally.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
import ctypes
import json
import os
import signal
import socket
import subprocess
import sys
import threading

_PR_SET_CHILD_SUBREAPER = 36
_PR_GET_CHILD_SUBREAPER = 37
_REPLY_BYTES = 32
# Timeout that allows for the imports on a busy machine, s.
_PATIENCE = 60.0
# A process title cannot be longer than the original command line.
_TITLE_CHARACTERS = 8_192
_PROGRAM = 'from swarm_consensus.core.ros.processes.forked import serve; serve(%d)()'

# The subreaper flag is process-wide, so changes to it need a lock.
_adoption = threading.Lock()


# With fewer programs, importing in parallel processes is faster.
_PROGRAMS_MIN = 3


def can_be_forked(arguments: Sequence[str]) -> bool:
    """Return whether a fork server can start a command: `python -m module ...`, on Linux."""
    return sys.platform == 'linux' and tuple(arguments[:2]) == (sys.executable, '-m')


@contextmanager
def server_for(commands: Iterable[Sequence[str]]) -> Iterator[ForkServer | None]:
    """Provide a fork server for these commands, or None if it would save no time."""
    if sum(map(can_be_forked, commands)) < _PROGRAMS_MIN:
        yield None
        return
    try:
        server = ForkServer()
    except OSError:
        yield None  # starting the programs directly will report the error
        return
    with server:
        yield server


class ForkedProcess:
    """
    A child of this process that a fork server has started.

    :ivar stdout: the combined stdout and stderr of the process.
    :ivar returncode: as in `subprocess.Popen`.
    """

    def __init__(self, pid: int, output: int) -> None:
        self.pid = pid
        self.stdout = open(output, 'rb')  # noqa: SIM115 -- closed by whoever reads it
        self.returncode: int | None = None

    def wait(self) -> int:
        """Wait for the process to exit and return its exit code (negative for a signal)."""
        if self.returncode is None:
            self.returncode = os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])
        return self.returncode


class ForkServer:
    """
    Context manager for the forking process; the programs it starts keep running after exit.

    :param variables: additional environment variables for the server, such as PYTHONPATH.
    :ivar pid: process id of the server.
    :raises OSError: the server cannot be started.
    """

    def __init__(self, variables: Mapping[str, str] | None = None) -> None:
        self._socket, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._socket.settimeout(_PATIENCE)
        with theirs:
            self._process = subprocess.Popen(
                [sys.executable, '-c', _PROGRAM % theirs.fileno(), ' ' * _TITLE_CHARACTERS],
                stdin=subprocess.DEVNULL,
                env={**os.environ, **(variables or {}), 'PYTHONUNBUFFERED': '1'},
                pass_fds=[theirs.fileno()],
                start_new_session=True,
            )
        self.pid = self._process.pid

    def __enter__(self) -> ForkServer:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop the server."""
        self._socket.close()
        self._process.kill()
        self._process.wait()

    def start(
        self,
        arguments: Sequence[str],
        environment: Mapping[str, str],
        *,
        signals_wait: bool = False,
    ) -> ForkedProcess:
        """
        Start a program; it is killed when this process dies.

        :param arguments: see `can_be_forked`.
        :param environment: the complete environment of the program.
        :param signals_wait: as in `child_process.Command`.
        :raises OSError: the server has exited or the system refused; nothing was started.
        """
        request = {
            'arguments': list(arguments),
            'environment': dict(environment),
            'folder': os.getcwd(),
            'parent': os.getpid(),
            'blocked': [signal.SIGINT, signal.SIGTERM] if signals_wait else [],
        }
        output, their_output = os.pipe()
        their_go, go = os.pipe()
        try:
            pid = self._fork(json.dumps(request).encode(), [their_output, their_go])
            # Verify that it is our child before letting it run; otherwise it exits by itself.
            os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT)
            os.write(go, b'.')
        except OSError:
            os.close(output)
            raise
        finally:
            for descriptor in (their_output, their_go, go):
                os.close(descriptor)
        return ForkedProcess(pid, output)

    def _fork(self, request: bytes, descriptors: list[int]) -> int:
        try:
            with _as_subreaper():
                socket.send_fds(self._socket, [request], descriptors)
                reply = self._socket.recv(_REPLY_BYTES)
        except OSError:
            # A late reply would be mistaken for the reply to the next request.
            self._socket.close()
            raise
        if not reply:
            raise ConnectionError('the fork server has exited, or cannot fork')
        return int(reply)


@contextmanager
def _as_subreaper() -> Iterator[None]:
    """
    Temporarily become a subreaper, which adopts orphaned descendants.

    :raises OSError: the system does not allow it.
    """
    with _adoption:
        before = ctypes.c_int()
        _prctl(_PR_GET_CHILD_SUBREAPER, ctypes.byref(before))
        _prctl(_PR_SET_CHILD_SUBREAPER, 1)
        try:
            yield
        finally:
            _prctl(_PR_SET_CHILD_SUBREAPER, before.value)


def _prctl(option: int, argument: object) -> None:
    if ctypes.CDLL(None, use_errno=True).prctl(option, argument, 0, 0, 0):
        raise OSError(ctypes.get_errno(), 'prctl')
