"""
Decides whether a child process hangs, from its reports (progress.py) and the kernel's view of it.

Only time in which the child could have made progress counts towards the timeout. A restart would
not help a process that waits for a CPU, a disk or a model, and would add to the load.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial
import os
from pathlib import Path
import time

from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.processes.progress import (
    CHECKS_PER_TIMEOUT,
    PROGRESS_FILE_NAME,
    PROGRESS_VARIABLE,
    ProgressReport,
)
from swarm_consensus.core.ros.processes.system_calls import memfd_create

# A disk, and slow work that uses no CPU, get this multiple of the timeout.
SLOW_WORK_FACTOR = 10
# Time for a hung process to print its stacks before it is killed.
STACKS_S = 1.0

# Thread states; see proc_pid_stat(5).
_RUNNABLE = 'R'
_ON_DISK = 'D'
_STOPPED = 'T'
_IN_DEBUGGER = 't'


@value
class ProcessActivity:
    """
    The kernel's view of a process.

    :param states: the state letter of each thread.
    :param cpu_s: the CPU time of all threads so far.
    """

    states: str
    cpu_s: float


@value
class Hang:
    """
    The verdict that a process hangs.

    :param can_print_stacks: False for a stopped process. It is not continued for that, since it
        would act on outdated input.
    """

    reason: str
    can_print_stacks: bool


class HangDetector:
    """Adds up the time without progress; call `check` every `period_s`."""

    def __init__(self, timeout_s: float, now_s: float) -> None:
        self.period_s = timeout_s / CHECKS_PER_TIMEOUT
        self._timeout_s = timeout_s
        self._checked_s = now_s
        self._progress_ns = 0
        self._progress_seen_s = now_s
        self._counted_s = 0.0
        self._cpu_s: float | None = None

    def check(
        self, now_s: float, report: ProgressReport, read_activity: Callable[[], ProcessActivity]
    ) -> Hang | None:
        """Return the verdict once the timeout is used up. It never is without a first report."""
        # If this check is late, the child may have been suspended or starved too.
        elapsed_s = min(now_s - self._checked_s, self.period_s)
        self._checked_s = now_s
        if not report.progress_ns or report.progress_ns != self._progress_ns:
            self._progress_ns = report.progress_ns
            self._progress_seen_s = now_s
            self._counted_s = 0.0
            self._cpu_s = None
            return None
        activity = read_activity()
        used_cpu_s = 0.0 if self._cpu_s is None else max(0.0, activity.cpu_s - self._cpu_s)
        self._cpu_s = activity.cpu_s
        self._counted_s += _counted_s(elapsed_s, used_cpu_s, activity.states, report.is_slow_work)
        if self._counted_s < self._timeout_s:
            return None
        silence = f'no progress for {now_s - self._progress_seen_s:.0f} s'
        if _STOPPED in activity.states:
            return Hang(f'{silence}, stopped by a signal', can_print_stacks=False)
        where = f' in the {report.blocked} thread' if report.blocked else ''
        return Hang(silence + where, can_print_stacks=True)


def _counted_s(elapsed_s: float, used_cpu_s: float, states: str, is_slow_work: bool) -> float:
    """Return how much of an interval without progress counts towards the timeout."""
    if _IN_DEBUGGER in states:
        return 0.0
    if _STOPPED in states:
        return elapsed_s
    if is_slow_work:
        is_working = _RUNNABLE in states or _ON_DISK in states
        return 0.0 if is_working else elapsed_s / SLOW_WORK_FACTOR
    if _ON_DISK in states:
        return elapsed_s / SLOW_WORK_FACTOR
    if _RUNNABLE in states:
        # An endless loop uses CPU time, and a starved process does not.
        return min(elapsed_s, used_cpu_s)
    return elapsed_s


class HangWatch:
    """
    The report file and the detector for one start of a child process; Linux only.

    :ivar variables: the variables to add to the child's environment.
    :raises OSError: the file cannot be created.
    """

    def __init__(self, timeout_s: float) -> None:
        self._detector = HangDetector(timeout_s, time.monotonic())
        self._descriptor = memfd_create(PROGRESS_FILE_NAME)
        self.period_s = self._detector.period_s
        # Unlike an inherited descriptor, a path also reaches a forked or re-executed child.
        path = f'/proc/{os.getpid()}/fd/{self._descriptor}'
        self.variables = {PROGRESS_VARIABLE: f'{timeout_s} {path}'}

    def check(self, pid: int) -> Hang | None:
        """Return the verdict if the child hangs; call this every `period_s`."""
        report = ProgressReport.read(self._descriptor)
        return self._detector.check(time.monotonic(), report, partial(process_activity, pid))

    def close(self) -> None:
        """Close the file."""
        os.close(self._descriptor)


def process_activity(pid: int) -> ProcessActivity:
    """Read the states and CPU times of the threads of a process; none if it has ended."""
    states = ''
    ticks = 0
    # The process, or one of its threads, may end meanwhile.
    ended = suppress(FileNotFoundError, ProcessLookupError)
    with ended:
        for thread in os.listdir(f'/proc/{pid}/task'):
            with ended:
                # The fields begin after the thread's name, which may contain any character.
                stat = Path(f'/proc/{pid}/task/{thread}/stat').read_bytes()
                fields = stat.rpartition(b')')[2].split()
                user_ticks, system_ticks = map(int, fields[11:13])
                states += fields[0].decode()
                ticks += user_ticks + system_ticks
    return ProcessActivity(states, ticks / os.sysconf('SC_CLK_TCK'))
