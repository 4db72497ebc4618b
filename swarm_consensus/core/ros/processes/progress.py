"""
Reports to the parent process whether the working threads of this process make progress.

A report replaces the previous one in a memory file of the parent, so writing never blocks, and
wakes no other process. The parent decides whether this process hangs (hang_watch.py). Without such
a parent, as under `ros2 launch`, nothing is reported.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
import faulthandler
import os
import signal
import struct
import sys
import threading
import time

from swarm_consensus.core.base.values import value

# Holds the timeout in s and the path of the parent's file, separated by a space.
PROGRESS_VARIABLE = 'SWARM_PROGRESS'
PROGRESS_FILE_NAME = 'swarm_progress'
# Prints the Python stacks of all threads, even if one of them holds the GIL.
STACKS_SIGNAL = signal.SIGUSR2
CHECKS_PER_TIMEOUT = 10

_RECORD = struct.Struct('q?64s')
_STDERR = 2
# An idle thread misses one check, which wakes it.
_MISSED_CHECKS_MIN = 2


@value
class ProgressReport:
    """
    The state of a process at its last check.

    :param progress_ns: a time since which every watched thread has made progress. It stays the
        same while one of them hangs, and is 0 before the first report.
    :param is_slow_work: whether the process does work that may take minutes.
    :param blocked: the name of a thread that makes no progress; '' if there is none.
    """

    progress_ns: int = 0
    is_slow_work: bool = False
    blocked: str = ''

    def write(self, descriptor: int) -> None:
        """Replace the report in a file."""
        record = _RECORD.pack(self.progress_ns, self.is_slow_work, self.blocked.encode())
        os.pwrite(descriptor, record, 0)

    @staticmethod
    def read(descriptor: int) -> ProgressReport:
        """Return the report in a file, which may be empty."""
        record = os.pread(descriptor, _RECORD.size, 0).ljust(_RECORD.size, b'\0')
        progress_ns, is_slow_work, name = _RECORD.unpack(record)
        blocked = name.rstrip(b'\0').decode(errors='replace')
        return ProgressReport(progress_ns, is_slow_work, blocked)


@dataclass(eq=False, slots=True)
class _WatchedThread:
    name: str
    position: Callable[[], object]
    wake: Callable[[], object]
    is_slow_work: Callable[[], bool]
    progress_ns: int
    last_position: object = None
    missed_checks: int = 0


class ProgressReporter:
    """
    A `Watchdog` that checks the watched threads, and writes the report; thread-safe.

    :ivar timeout_s: the parent's timeout; 0 if it does not watch this process.
    """

    def __init__(self, now_ns: Callable[[], int] = time.monotonic_ns) -> None:
        self.timeout_s = 0.0
        self.period_s = 0.0
        self._now_ns = now_ns
        self._lock = threading.Lock()
        self._threads: list[_WatchedThread] = []
        self._slow_works = 0
        self._descriptor: int | None = None

    def connect(self) -> None:
        """Open the parent's file, if it has one for this process."""
        timeout, _, path = os.environ.get(PROGRESS_VARIABLE, '').partition(' ')
        # The variable stays set for a re-execution, so the children of a node inherit it.
        if self._descriptor is not None or not path.startswith(f'/proc/{os.getppid()}/fd/'):
            return
        try:
            # In a container, /proc may show the processes of another namespace.
            if not os.readlink(path).startswith(f'/memfd:{PROGRESS_FILE_NAME}'):
                raise FileNotFoundError(f'{path} is another file')
            descriptor = os.open(path, os.O_WRONLY)
        except OSError as error:
            print(f'[WARN] this process is not restarted if it hangs: {error}', file=sys.stderr)
            return
        faulthandler.register(STACKS_SIGNAL, _STDERR)
        self.report_to(descriptor, float(timeout))

    def report_to(self, descriptor: int, timeout_s: float) -> None:
        """Write all further reports to a file."""
        self.timeout_s = timeout_s
        self.period_s = timeout_s / CHECKS_PER_TIMEOUT
        with self._lock:
            self._descriptor = descriptor
            self._write_report()

    @contextmanager
    def watching(
        self,
        name: str,
        position: Callable[[], object],
        *,
        wake: Callable[[], object] = lambda: None,
        is_slow_work: Callable[[], bool] = lambda: False,
    ) -> Iterator[None]:
        """
        Watch a thread. The callbacks run in another thread, and must not block.

        :param position: returns a value that changes with progress, or None if there is no work.
        :param wake: makes an idle thread change its position.
        :param is_slow_work: returns whether the thread's current work may take minutes.
        """
        thread = _WatchedThread(name, position, wake, is_slow_work, self._now_ns())
        with self._lock:
            self._threads.append(thread)
            self._write_report()
        try:
            yield
        finally:
            with self._lock:
                self._threads.remove(thread)
                self._write_report()

    @contextmanager
    def slow_work(self) -> Iterator[None]:
        """Announce work that may take minutes, and may hold the GIL so that no check runs."""
        with self._lock:
            self._slow_works += 1
            self._write_report()
        try:
            yield
        finally:
            with self._lock:
                self._slow_works -= 1
                self._write_report()

    def check(self) -> None:
        """Compare each thread's position with that of the last check, and report."""
        with self._lock:
            for thread in self._threads:
                position = thread.position()
                if position is None or position != thread.last_position:
                    thread.progress_ns = self._now_ns()
                    thread.missed_checks = 0
                else:
                    thread.missed_checks += 1
                    thread.wake()
                thread.last_position = position
            self._write_report()

    def _write_report(self) -> None:
        if self._descriptor is None:
            return
        threads = self._threads
        blocked = [thread for thread in threads if thread.missed_checks >= _MISSED_CHECKS_MIN]
        overdue = [thread for thread in blocked if not thread.is_slow_work()]
        # A process without watched threads is starting or ending.
        is_slow_work = bool(self._slow_works or not threads or (blocked and not overdue))
        ProgressReport(
            min((thread.progress_ns for thread in threads), default=self._now_ns()),
            is_slow_work,
            (overdue or blocked)[0].name if blocked else '',
        ).write(self._descriptor)


# There is one for the process, because a hung thread can only be ended with its process.
PROGRESS = ProgressReporter()
