"""Tests of `make test`: the background run has lower priority, and any failure counts."""

from __future__ import annotations

import os
from pathlib import Path
import re
import signal
import subprocess
import sys
import time

import pytest

PROGRAM = Path(__file__).resolve().parents[2] / 'build_support' / 'run_tests.py'
NICENESS = 5
# Holds the niceness of the process's session, if Linux supports autogroups.
GROUP = Path('/proc/self/autogroup')
TESTS = f"""
import os, pathlib
group = pathlib.Path('{GROUP}')
its = group.read_text().split()[-1] if group.exists() else 0
def test_good():
    print('good at', os.nice(0), its)
def test_bad():
    raise AssertionError(f'bad at {{os.nice(0)}} {{its}}')
"""
LASTING = """
import pathlib, pytest, time
@pytest.fixture
def robot(request):
    mark = pathlib.Path(request.node.name)
    mark.write_text('begun')
    yield
    time.sleep(1.0)
    mark.write_text('ended')
def test_beside(robot):
    time.sleep(600)
def test_first(robot):
    time.sleep(600)
"""
MORE = ['--', '-rP', '--tb=line', '-p', 'no:cacheprovider', 'test_it.py']


def session_niceness() -> tuple[str, bool]:
    """Return the niceness of this session and whether it can be set."""
    if not GROUP.exists():
        return '0', False
    own = GROUP.read_text().split()[-1]
    try:
        GROUP.write_text(own)
    except OSError:
        return own, False
    return own, True


@pytest.mark.slow
@pytest.mark.parametrize(
    ('runs', 'code', 'said'),
    [
        (['--beside=-k good', '-k good', '-k other'], 0, ['good at own', 'good at low']),
        (['--beside=-k good', '-k bad'], 1, ['bad at own', 'good at low']),
        (['--beside=-k bad', '-k good'], 1, ['good at own', 'bad at low']),
    ],
)
def test_background_run_has_lower_priority_and_any_failure_fails_the_run(
    tmp_path: Path, runs: list[str], code: int, said: list[str]
) -> None:
    (tmp_path / 'test_it.py').write_text(TESTS)
    done = subprocess.run(
        [sys.executable, PROGRAM, *runs, *MORE], cwd=tmp_path, capture_output=True, text=True
    )
    assert done.returncode == code, done.stdout + done.stderr
    # The output of the background run comes last.
    found = re.findall(
        r'^(?:E +AssertionError: )?((?:good|bad) at \d+ \d+)', done.stdout, re.MULTILINE
    )
    session, can_be_given = session_niceness()
    own = f'{os.nice(0)} {session}'
    low = f'{min(19, os.nice(0) + NICENESS)} {NICENESS if can_be_given else 0}'
    expected = [each.replace('own', own).replace('low', low) for each in said]
    assert found == expected, done.stdout


@pytest.mark.slow
@pytest.mark.parametrize('number', [signal.SIGINT, signal.SIGTERM])
def test_test_runner_cleans_up_on_ctrl_c_and_on_exit(
    tmp_path: Path, number: signal.Signals
) -> None:
    (tmp_path / 'test_it.py').write_text(LASTING)
    marks = [tmp_path / 'test_beside', tmp_path / 'test_first']
    # As in a terminal, the signal goes to one process group, which excludes the background run.
    with subprocess.Popen(
        [sys.executable, PROGRAM, '--beside=-k beside', '-k first', *MORE],
        cwd=tmp_path,
        start_new_session=True,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as running:
        while not all(mark.exists() for mark in marks):
            assert running.poll() is None
            time.sleep(0.05)
        os.killpg(running.pid, number)
        output, _ = running.communicate()
    assert running.returncode == 130, output
    # On SIGTERM, unlike Ctrl-C, the foreground run exits without cleanup.
    left = 'ended' if number == signal.SIGINT else 'begun'
    assert [mark.read_text() for mark in marks] == ['ended', left], output
