"""When a process counts as hung: its reports and the parent's verdict, in virtual time."""

from __future__ import annotations

from collections.abc import Iterator
import os
from pathlib import Path
import subprocess
import sys

import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.hang_watch import (
    Hang,
    HangDetector,
    ProcessActivity,
    process_activity,
)
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.ros.processes.notify import ServiceManager
from swarm_consensus.core.ros.processes.progress import (
    PROGRESS_VARIABLE,
    ProgressReport,
    ProgressReporter,
)
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import load_swarm

TIMEOUT_S = 30.0
PERIOD_S = 3.0
HOUR_S = 3600.0


class Child:
    """A reporter and the detector of its parent, on one virtual clock."""

    def __init__(self, descriptor: int) -> None:
        self.now_s = 1.0
        self.reporter = ProgressReporter(lambda: round(self.now_s * SECOND))
        self.reporter.report_to(descriptor, TIMEOUT_S)
        self.hang: Hang | None = None
        self._descriptor = descriptor
        self._detector = HangDetector(TIMEOUT_S, self.now_s)
        self._cpu_s = 0.0

    def run(
        self, duration_s: float, states: str = 'SS', cpu_share: float = 0.0, frozen: bool = False
    ) -> float | None:
        """Return the time until the verdict, or None. A frozen process does not check."""
        began_s = self.now_s
        while self.now_s - began_s < duration_s:
            self.now_s += PERIOD_S
            self._cpu_s += cpu_share * PERIOD_S
            if not frozen:
                self.reporter.check()
            report = ProgressReport.read(self._descriptor)
            self.hang = self._detector.check(
                self.now_s, report, lambda: ProcessActivity(states, self._cpu_s)
            )
            if self.hang is not None:
                return self.now_s - began_s
        return None


@pytest.fixture
def child(tmp_path: Path) -> Iterator[Child]:
    """A process whose executor has been working."""
    with (tmp_path / 'report').open('w+b') as file:
        child = Child(file.fileno())
        with child.reporter.watching('executor', lambda: child.now_s):
            assert child.run(TIMEOUT_S) is None
            yield child


@pytest.mark.parametrize(
    ('states', 'cpu_share', 'usual_s', 'in_slow_work_s'),
    [
        pytest.param('SS', 0.0, 30, 300, id='deadlock'),
        pytest.param('TT', 0.0, 30, 30, id='SIGSTOP'),
        pytest.param('SR', 1.0, 33, None, id='computes'),
        pytest.param('RR', 4.0, 33, None, id='computes on four cores'),
        pytest.param('SR', 0.125, 243, None, id='computes on a busy machine'),
        pytest.param('SR', 0.0, None, None, id='starved'),
        pytest.param('SD', 0.0, 300, None, id='disk'),
        pytest.param('tt', 0.0, None, None, id='gdb'),
    ],
)
@pytest.mark.parametrize('is_slow_work', [False, True])
def test_only_time_in_which_a_silent_process_could_work_counts(
    child, states, cpu_share, usual_s, in_slow_work_s, is_slow_work
):
    if is_slow_work:
        with child.reporter.slow_work():
            after_s = child.run(HOUR_S, states, cpu_share, frozen=True)
    else:
        after_s = child.run(HOUR_S, states, cpu_share, frozen=True)
    assert after_s == pytest.approx(in_slow_work_s if is_slow_work else usual_s, abs=PERIOD_S)
    if child.hang is not None:
        assert child.hang.can_print_stacks == (states != 'TT')


def test_one_blocked_thread_is_a_hang_although_the_others_work(child):
    with child.reporter.watching('runtime', lambda: 7):
        assert child.run(HOUR_S) == TIMEOUT_S + PERIOD_S
    assert child.hang.reason == 'no progress for 30 s in the runtime thread'


def test_idle_threads_are_no_hang(child):
    wakes = []
    with (
        child.reporter.watching('runtime', lambda: len(wakes), wake=lambda: wakes.append(1)),
        child.reporter.watching('inference', lambda: None),
    ):
        assert child.run(HOUR_S) is None


def test_a_long_model_run_is_no_hang_and_does_not_hide_one(child):
    with child.reporter.watching('inference', lambda: 1, is_slow_work=lambda: True):
        assert child.run(HOUR_S, 'SR', 1.0) is None
        with child.reporter.watching('runtime', lambda: 7):
            assert child.run(2 * TIMEOUT_S, 'SR', 1.0)
    assert child.hang.reason.endswith('in the runtime thread')


def test_the_usual_timeout_applies_again_after_slow_work(child):
    with child.reporter.slow_work():
        assert child.run(HOUR_S, 'SR', 1.0, frozen=True) is None
    assert child.run(HOUR_S, frozen=True) == TIMEOUT_S


def test_separate_pauses_do_not_add_up(child):
    for _ in range(10):
        assert child.run(TIMEOUT_S - PERIOD_S, frozen=True) is None
        assert child.run(PERIOD_S) is None


def test_time_in_which_the_parent_was_suspended_too_does_not_count(child):
    child.now_s += HOUR_S
    assert child.run(2 * PERIOD_S, 'TT', frozen=True) is None


def test_a_process_that_never_reports_is_not_watched():
    detector = HangDetector(TIMEOUT_S, 0.0)
    stopped = ProcessActivity('T', 0.0)
    for number in range(1000):
        assert detector.check(number * PERIOD_S, ProgressReport(), lambda: stopped) is None


def test_a_reporter_writes_only_to_the_report_file_of_its_own_parent(monkeypatch, capsys):
    reporter = ProgressReporter()
    monkeypatch.setenv(PROGRESS_VARIABLE, f'30.0 /proc/{os.getpid()}/fd/1')
    reporter.connect()
    assert not capsys.readouterr().err
    monkeypatch.setattr(os, 'getppid', os.getpid)
    reporter.connect()
    assert 'is not restarted if it hangs' in capsys.readouterr().err
    assert reporter.timeout_s == 0.0


def test_activity_is_read_from_the_kernel():
    assert 'R' in process_activity(os.getpid()).states
    assert process_activity(os.getpid()).cpu_s > 0
    with subprocess.Popen([sys.executable, '-SEc', '']) as ended:
        ended.wait()
    assert process_activity(ended.pid) == ProcessActivity('', 0.0)


def test_each_robot_can_set_the_timeout_of_its_nodes(tmp_path):
    file = tmp_path / 'swarm.yaml'
    text = 'swarm: s\nrobots: [a, {name: b, processes: {hang_timeout: %s}}]\n'
    for given, timeout_s in (('0', 0.0), ('90 s', 90.0)):
        file.write_text(text % given)
        commands = node_commands(compose(load_swarm(file)), tmp_path)
        assert [command.hang_timeout_s for command in commands] == [30.0, timeout_s]
    file.write_text(text % 1)
    with pytest.raises(SwarmFileError, match='give at least 3 s, or 0 for never'):
        load_swarm(file)


@pytest.mark.parametrize(
    ('interval_us', 'pid', 'watchdog_s'),
    [('2000000', '', 2.0), ('2000000', 'own', 2.0), ('2000000', '0', 0.0), ('', '', 0.0)],
)
def test_the_watchdog_of_systemd_applies_only_to_its_process(
    monkeypatch, interval_us, pid, watchdog_s
):
    monkeypatch.setenv('WATCHDOG_USEC', interval_us)
    monkeypatch.setenv('WATCHDOG_PID', pid.replace('own', str(os.getpid())))
    assert ServiceManager().watchdog_s == watchdog_s
    assert 'WATCHDOG_USEC' not in os.environ
