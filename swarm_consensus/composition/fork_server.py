"""
Starts several Python programs for the price of one import.

A clean process imports what all nodes need, and forks each of them. Whoever asked becomes the
parent of the new process, which has its own environment, output, session and command line. Nothing
here is needed for a program to run: where a fork fails, it can be started as any other.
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
# For the imports on a machine that is busy, s.
_PATIENCE = 60.0
# A process can show a command line no longer than the one that it was started with.
_TITLE_CHARACTERS = 8_192
_PROGRAM = 'from swarm_consensus.composition.forked import serve; serve(%d)()'

# Being the parent of orphans is a matter of the whole process.
_adoption = threading.Lock()


# With fewer programs the imports take longer than they would side by side.
_PROGRAMS_MIN = 3


def can_be_forked(arguments: Sequence[str]) -> bool:
    """Return whether a fork server can start a command: `python -m module ...`, on Linux."""
    return sys.platform == 'linux' and tuple(arguments[:2]) == (sys.executable, '-m')


@contextmanager
def server_for(commands: Iterable[Sequence[str]]) -> Iterator[ForkServer | None]:
    """Give a fork server to start these commands; None where it would save nothing."""
    if sum(map(can_be_forked, commands)) < _PROGRAMS_MIN:
        yield None
        return
    try:
        server = ForkServer()
    except OSError:
        yield None  # whoever starts the programs themselves says what is wrong
        return
    with server:
        yield server


class ForkedProcess:
    """
    A process that a fork server has started, and that is a child of this one.

    :ivar stdout: what it writes to stdout and stderr.
    :ivar returncode: as of `subprocess.Popen`.
    """

    def __init__(self, pid: int, output: int) -> None:
        self.pid = pid
        self.stdout = open(output, 'rb')  # noqa: SIM115 -- closed by whoever reads it
        self.returncode: int | None = None

    def wait(self) -> int:
        """Wait for its end and return the exit code (negative: the signal)."""
        if self.returncode is None:
            self.returncode = os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])
        return self.returncode


class ForkServer:
    """
    The process that forks; a context manager that ends it. What it has started runs on.

    :param variables: further ones for the server itself, as PYTHONPATH for its imports.
    :ivar pid: its process id.
    :raises OSError: it cannot be started.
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
        """End it."""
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
        :param environment: the whole of it.
        :param signals_wait: as in `child_process.Command`.
        :raises OSError: the server is gone, or the system does not let it; nothing was started.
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
            # It begins only once it is a child of ours, and ends by itself where it is not.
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
            with _adopting():
                socket.send_fds(self._socket, [request], descriptors)
                reply = self._socket.recv(_REPLY_BYTES)
        except OSError:
            # A late reply would be taken for that to the next request.
            self._socket.close()
            raise
        if not reply:
            raise ConnectionError('the fork server is gone, or cannot fork')
        return int(reply)


@contextmanager
def _adopting() -> Iterator[None]:
    """
    Become the parent of processes below this one whose own parent ends meanwhile.

    :raises OSError: the system does not let us.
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
