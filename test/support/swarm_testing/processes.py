"""
Helpers that start, monitor, kill and always clean up the processes of a test.

Each process runs in its own session and is stopped by its PID. Its output is kept for failure
reports.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
import os
from pathlib import Path
import re
import signal
import subprocess
import threading
import time
from types import TracebackType

from swarm_testing import forked
from swarm_testing.patience import WAIT_S

# Time that a process gets to exit after its test is over.
END_S = 60.0
# Time allowed for draining the output pipe of an exited process.
LAST_WORDS_S = 60.0
# Lock file that a Fast DDS participant, but no reader, holds on its shared memory segment.
_SEGMENT_LOCK = re.compile(r'(/dev/shm/fast(?:dds|rtps)_[0-9a-f]{16})_el')


def _segments(pid: int) -> set[str]:
    """Return the shared memory segments that a running process owns."""
    owned = set()
    try:
        for descriptor in Path(f'/proc/{pid}/fd').iterdir():
            match = _SEGMENT_LOCK.fullmatch(os.readlink(descriptor))
            if match:
                owned.add(match[1])
    except OSError:
        # The process exited or closed a descriptor during the scan.
        pass
    return owned


def heed_interrupts() -> None:
    """
    Make child processes started from now on handle SIGINT, even if this one ignores it.

    A background job of a shell without job control, such as a test run under a script or nohup,
    ignores SIGINT. Its children inherit that, so Python raises no KeyboardInterrupt in them. A
    handler is not inherited. Call this in the main thread.
    """
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        signal.signal(signal.SIGINT, lambda *_: None)


class Process:
    """
    A child process whose output is read continuously.

    :param name: name used in reports.
    :param command: program and arguments.
    :param environment: the whole environment.
    """

    def __init__(
        self, name: str, command: Sequence[str], environment: Mapping[str, str] | None = None
    ) -> None:
        self.name = name
        self._is_node = list(command[1:2]) == ['-m'] and command[2].endswith('_node')
        self._lines: list[str] = []
        self._changed = threading.Condition()
        self._ended = False
        self._orphans: set[str] = set()
        self._child = forked.start(command, os.environ if environment is None else environment)
        self._reader = threading.Thread(target=self._read, name=f'output of {name}', daemon=True)
        self._reader.start()

    def _read(self) -> None:
        assert self._child.stdout is not None
        for line in self._child.stdout:
            with self._changed:
                self._lines.append(line.rstrip('\n'))
                self._changed.notify_all()
        with self._changed:
            self._ended = True
            self._changed.notify_all()

    @property
    def pid(self) -> int:
        """Process id."""
        return self._child.pid

    @property
    def alive(self) -> bool:
        """Whether the process is still running."""
        return self._child.poll() is None

    @property
    def state(self) -> str:
        """Human-readable state: running, or the exit code."""
        code = self._child.poll()
        return 'runs' if code is None else f'exit code {code}'

    @property
    def output(self) -> str:
        """The output of the process so far."""
        with self._changed:
            return '\n'.join(self._lines)

    def wait_for_output(self, text: str, timeout: float = WAIT_S) -> str:
        """
        Wait for an output line that contains `text`, and return it.

        :param timeout: timeout in seconds.
        :raises AssertionError: the process exits or the timeout expires first; includes the output.
        """
        deadline = time.monotonic() + timeout
        seen = 0
        with self._changed:
            while True:
                for line in self._lines[seen:]:
                    if text in line:
                        return line
                seen = len(self._lines)
                left = deadline - time.monotonic()
                if self._ended or left <= 0:
                    why = 'ended' if self._ended else f'did not in {timeout} s'
                    raise AssertionError(
                        f'{self.name} was to print {text!r}, but {why}. It printed:\n'
                        + '\n'.join(self._lines)
                    )
                self._changed.wait(left)

    def wait(self, timeout: float = WAIT_S) -> int:
        """
        Wait for the process to exit and return its exit code (negative for a signal).

        :param timeout: timeout in seconds.
        :raises subprocess.TimeoutExpired: the process is still running after the timeout.
        """
        code = self._child.wait(timeout)
        # Drain the remaining output for the caller; only a grandchild can still hold the pipe open.
        self._reader.join(LAST_WORDS_S)
        while self._orphans:
            segment = self._orphans.pop()
            Path(segment).unlink(missing_ok=True)
            Path(f'{segment}_el').unlink(missing_ok=True)
        return code

    def strike(self) -> None:
        """Send SIGKILL without waiting for the process to exit."""
        # Each kill would otherwise leak half a megabyte of shared memory.
        if self.alive:
            self._orphans = _segments(self.pid)
            self._child.kill()

    def kill(self) -> None:
        """Kill the process with -9 and wait for it to exit."""
        self.strike()
        self.wait()

    def discard(self) -> None:
        """Kill a node whose kill leaves nothing behind; do nothing to any other process."""
        if self._is_node and self.alive and not _segments(self.pid):
            self.kill()

    def interrupt(self, timeout: float = WAIT_S) -> int:
        """
        Send SIGINT, like Ctrl-C, and return the exit code.

        :param timeout: seconds to wait for the process to exit.
        """
        self._child.send_signal(signal.SIGINT)
        return self.wait(timeout)

    def suspend(self) -> None:
        """Suspend the process with SIGSTOP to simulate a stalled robot."""
        self._child.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        """Resume a suspended process."""
        self._child.send_signal(signal.SIGCONT)

    def ask_to_end(self) -> None:
        """Send SIGTERM without waiting, resuming the process first if it is suspended."""
        if self.alive:
            self.resume()
            self._child.terminate()

    def end(self) -> None:
        """Stop the process with SIGTERM, and kill it after a timeout."""
        if self.alive:
            self.ask_to_end()
            try:
                self.wait(END_S)
            except subprocess.TimeoutExpired:
                self.kill()
        self._reader.join(1.0)
        if self._child.stdout is not None and not self._reader.is_alive():
            self._child.stdout.close()


class ProcessGroup:
    """
    Context manager that owns a test's processes and stops them in reverse start order.

    :param environment: default full environment of each process.
    """

    def __init__(self, environment: Mapping[str, str] | None = None) -> None:
        self.environment = environment
        self.processes: list[Process] = []

    def start(
        self,
        command: Sequence[str],
        name: str | None = None,
        environment: Mapping[str, str] | None = None,
    ) -> Process:
        """
        Start a process.

        :param command: program and arguments.
        :param name: name used in reports; None uses the program name.
        :param environment: full environment; None uses that of the group.
        """
        process = Process(
            name or command[0], command, self.environment if environment is None else environment
        )
        self.processes.append(process)
        return process

    def report(self) -> str:
        """Return the output of every process, for a failure report."""
        return '\n'.join(
            f'--- {process.name} (pid {process.pid}, {process.state})\n{process.output}'
            for process in self.processes
        )

    def end(self) -> None:
        """Stop all processes in reverse start order; safe to call twice."""
        # Signal all processes before waiting for any, since each takes half a second to exit.
        for process in reversed(self.processes):
            process.ask_to_end()
        for process in reversed(self.processes):
            process.end()

    def close(self) -> None:
        """Like `end`, but kill the nodes: a clean exit takes a fifth of a short test's CPU time."""
        for process in reversed(self.processes):
            process.discard()
        self.end()

    def __enter__(self) -> ProcessGroup:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()
