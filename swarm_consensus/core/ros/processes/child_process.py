"""
A child process that runs in its own process group, with output read line by line.

Only the thread that created a `ChildProcess` may use it, and that thread must outlive the process.
On Linux, the child is killed when that thread dies (or the main thread, if a fork server started
it), so no orphans remain after a crash.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
import ctypes
from dataclasses import field
import os
import signal
import subprocess
import sys

from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.processes.fork_server import ForkedProcess, ForkServer, can_be_forked
from swarm_consensus.core.ros.processes.hosted import HostedNode
from swarm_consensus.core.ros.processes.system_calls import pidfd_open

_PR_SET_PDEATHSIG = 1
_READ_BYTES = 65_536
_LAST_READS_MAX = 64
# Output without a newline is split into lines of this size.
_LINE_BYTES_MAX = 16_384


@value
class ProcessCommand:
    """
    A command to run as a child process.

    :param label: unique among the commands of a supervisor, such as 'robot_1/consensus_node'.
    :param robot: the robot that the process belongs to.
    :param environment: variables added to this process's environment.
    :param signals_wait: start with SIGINT and SIGTERM blocked; the child unblocks them once it can
        handle them. A signal during imports is then neither lost nor interrupts them.
    :param respawn: whether it may be restarted after a crash.
    :param essential: whether the whole run ends if the process exits and is not restarted.
    :param hosted: further nodes that run in the process.
    :param hang_timeout_s: time without progress after which the process is killed, once it has
        begun to report (progress.py); 0 means never.
    """

    label: str
    robot: str
    arguments: tuple[str, ...]
    environment: Mapping[str, str] = field(default_factory=dict)
    signals_wait: bool = False
    respawn: bool = True
    essential: bool = False
    hosted: tuple[HostedNode, ...] = ()
    hang_timeout_s: float = 0.0

    @property
    def labels(self) -> tuple[str, ...]:
        """The label of the command, and those of its hosted nodes."""
        return (self.label, *(node.label for node in self.hosted))


def _restore_sigint() -> None:
    """
    Restore the default SIGINT action for the program that is about to run.

    A process started in the background without job control (by a script or nohup) ignores SIGINT,
    and children would inherit that. But SIGINT is used to stop them.
    """
    signal.signal(signal.SIGINT, signal.SIG_DFL)


def _before_exec(signals_wait: bool) -> Callable[[], None]:
    """Return the function that the child runs between fork and exec."""

    def set_signals() -> None:
        _restore_sigint()
        if signals_wait:
            signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT, signal.SIGTERM})

    if not sys.platform.startswith('linux'):
        return set_signals
    prctl = ctypes.PyDLL(None).prctl
    parent = os.getpid()

    def set_signals_and_die_with_parent() -> None:
        set_signals()
        # Use SIGKILL, since no parent is left to escalate; robots persist their essential state.
        prctl(_PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)
        if os.getppid() != parent:  # the parent died before the prctl call
            os.kill(os.getpid(), signal.SIGKILL)

    return set_signals_and_die_with_parent


def _start_process(
    command: ProcessCommand, server: ForkServer | None
) -> subprocess.Popen[bytes] | ForkedProcess:
    environment = {**os.environ, 'PYTHONUNBUFFERED': '1', **command.environment}
    # LD_PRELOAD has no effect on a forked process, whose libraries are already loaded.
    preloads = 'LD_PRELOAD' in command.environment
    if server is not None and can_be_forked(command.arguments) and not preloads:
        try:
            return server.start(command.arguments, environment, signals_wait=command.signals_wait)
        except OSError:
            pass  # fall back to Popen
    return subprocess.Popen(
        command.arguments,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        env=environment,
        # With its own group and session, the child does not receive Ctrl-C from the terminal, and
        # can be signalled together with its descendants.
        start_new_session=True,
        preexec_fn=_before_exec(command.signals_wait),
    )


class ChildProcess:
    """
    A started child process.

    :param server: fork server that starts the process, if possible.
    :raises OSError: the program cannot be started.
    """

    def __init__(self, command: ProcessCommand, server: ForkServer | None = None) -> None:
        self._popen = _start_process(command, server)
        assert self._popen.stdout is not None
        self._pipe = self._popen.stdout
        os.set_blocking(self._pipe.fileno(), False)
        self._partial = b''
        self.pid = self._popen.pid
        # Wakes the owner's selector when the process exits.
        self.pidfd = pidfd_open(self.pid)

    @property
    def output(self) -> int:
        """Return the file descriptor of the output (stdout and stderr), or -1 if closed."""
        return -1 if self._pipe.closed else self._pipe.fileno()

    def signal(self, number: signal.Signals) -> None:
        """Signal the process and its descendants; do nothing if it has been reaped."""
        # Until the process is reaped, its PID cannot be reused, even if it is dead.
        if self._popen.returncode is None:
            os.killpg(self.pid, number)

    def exit_code(self) -> int | None:
        """
        Return the exit code (negative for a signal), or None while the process runs.

        The rest of its group is killed before the process is reaped, while the group id cannot be
        reused yet.
        """
        if self._popen.returncode is not None:
            return self._popen.returncode
        options = os.WEXITED | os.WNOHANG | os.WNOWAIT
        if os.waitid(os.P_PID, self.pid, options) is None:
            return None
        os.killpg(self.pid, signal.SIGKILL)
        return self._popen.wait()

    def read_lines(self) -> tuple[list[str], bool]:
        """Return the available lines, and whether the output has reached EOF."""
        try:
            data = os.read(self._pipe.fileno(), _READ_BYTES)
        except BlockingIOError:
            return [], False
        if not data:
            return [], True
        *lines, self._partial = (self._partial + data).split(b'\n')
        if len(self._partial) > _LINE_BYTES_MAX:
            lines.append(self._partial)
            self._partial = b''
        return [_decode_line(line) for line in lines], False

    def last_lines(self) -> list[str]:
        """Return the remaining output of an exited process, and close the pipe."""
        lines: list[str] = []
        # Limit the reads, since a descendant that left the group may keep writing forever.
        for _ in range(_LAST_READS_MAX):
            more, ended = self.read_lines()
            lines += more
            if ended or not more:
                break
        return lines + self.close_output()

    def close_output(self) -> list[str]:
        """Close the output and return any incomplete last line."""
        self._pipe.close()
        rest = self._partial
        self._partial = b''
        return [_decode_line(rest)] if rest else []

    def release(self) -> None:
        """Close the file descriptors of a process that has been reaped."""
        self._pipe.close()
        if self.pidfd >= 0:
            os.close(self.pidfd)
            self.pidfd = -1


def _decode_line(line: bytes) -> str:
    return line.decode(errors='replace').rstrip('\r')
