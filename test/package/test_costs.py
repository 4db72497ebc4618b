"""`pytest --costs` counts the time of a test with its child processes, and the tables show it."""

from __future__ import annotations

import json
from pathlib import Path
import subprocess
import sys

WORK_S = 0.2
# The kernel reports the time of other processes in ticks, rounded down.
MEASURED_MIN_S = WORK_S - 0.05
CONFTEST = """
from pathlib import Path
from swarm_testing.costs import Costs
def pytest_configure(config):
    config.pluginmanager.register(Costs(Path('costs.jsonl')))
"""
TESTS = f"""
import subprocess, sys, time, pytest
WORK = 'import time\\nwhile time.process_time() < {WORK_S}: pass\\n'
@pytest.fixture(scope='module')
def children():
    started = []
    yield started
    for child in started:
        child.communicate()
def test_exited_child():
    subprocess.run([sys.executable, '-Sc', WORK], check=True)
def test_running_child(children):
    command = [sys.executable, '-Suc', WORK + 'print(); import sys; sys.stdin.read()']
    children.append(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
    children[0].stdout.readline()
def test_sleep(children):
    time.sleep({WORK_S})
def test_failure():
    pytest.fail('expected', pytrace=False)
"""


def test_cpu_time_includes_exited_and_running_children_once(
    repository: Path, tmp_path: Path
) -> None:
    (tmp_path / 'conftest.py').write_text(CONFTEST)
    (tmp_path / 'test_it.py').write_text(TESTS)
    options = ['-o', f'pythonpath={repository}/test/support']
    subprocess.run([sys.executable, '-m', 'pytest', *options], cwd=tmp_path)
    file = tmp_path / 'costs.jsonl'
    exited, running, asleep, failed = map(json.loads, file.read_text().splitlines())
    assert exited['cpu_s'] >= MEASURED_MIN_S
    assert running['cpu_s'] >= MEASURED_MIN_S
    assert asleep['cpu_s'] < MEASURED_MIN_S < asleep['wall_s']
    assert (asleep['outcome'], failed['outcome']) == ('passed', 'failed')

    program = repository / 'build_support' / 'show_costs.py'
    tables = subprocess.check_output([sys.executable, program, file, '--rows=2'], text=True)
    most_expensive = {line.split()[-1] for line in tables.splitlines()[-2:]}
    assert most_expensive == {exited['test'], running['test']}
