"""
A pytest plugin that measures the wall and CPU time of each test, with its child processes.

`--costs FILE` appends one line of JSON for each test. A shared fixture counts for the first test
that uses it, and a shared swarm for the test during which it works. A process that outlives its
parent is not counted. `build_support/show_costs.py` prints the file as tables.
"""

from __future__ import annotations

from collections.abc import Generator
import json
import os
from pathlib import Path
import time

import pytest

_TICKS_PER_S = os.sysconf('SC_CLK_TCK')
# Positions in /proc/PID/stat after the program's name; see proc_pid_stat(5).
_PARENT_FIELD = 1
_TIME_FIELDS = slice(11, 15)


def _has_children() -> bool:
    try:
        os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
    except ChildProcessError:
        return False
    return True


def _descendants_cpu_s() -> float:
    """Return the CPU time of the descendants that their parents have not yet waited for."""
    children: dict[int, list[int]] = {}
    ticks: dict[int, int] = {}
    for pid in map(int, filter(str.isdecimal, os.listdir('/proc'))):
        try:
            fields = Path(f'/proc/{pid}/stat').read_bytes().rpartition(b')')[2].split()
        except (FileNotFoundError, ProcessLookupError):
            continue  # It exited during the scan.
        children.setdefault(int(fields[_PARENT_FIELD]), []).append(pid)
        ticks[pid] = sum(map(int, fields[_TIME_FIELDS]))
    total = 0
    pending = children.pop(os.getpid(), [])
    while pending:
        pid = pending.pop()
        total += ticks[pid]
        pending += children.pop(pid, [])
    return total / _TICKS_PER_S


def tree_cpu_s() -> float:
    """Return the CPU time that this process and all its descendants have used."""
    running_s = _descendants_cpu_s() if _has_children() else 0.0
    times = os.times()
    return time.process_time() + times.children_user + times.children_system + running_s


class Costs:
    """Measures the tests of this process, and appends the results to a file."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._outcome = 'passed'
        file.parent.mkdir(parents=True, exist_ok=True)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        self._outcome = 'passed'
        wall_before_s = time.monotonic()
        cpu_before_s = tree_cpu_s()
        result = yield
        row = {
            'test': item.nodeid,
            'outcome': self._outcome,
            'wall_s': round(time.monotonic() - wall_before_s, 3),
            'cpu_s': round(max(0.0, tree_cpu_s() - cpu_before_s), 3),
        }
        # One short append is atomic, so all workers share the file.
        with self._file.open('a') as file:
            file.write(json.dumps(row) + '\n')
        return result

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if not report.passed and self._outcome != 'failed':
            self._outcome = report.outcome
