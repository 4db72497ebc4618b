"""Tests with real xdist workers that tests which share a setup run on one worker."""

from pathlib import Path
import subprocess
import sys

import pytest
from swarm_testing.scheduling import LANES, PACKAGES, TOGETHER

ROOT = Path(__file__).resolve().parents[3]

CONFTEST = """
from swarm_testing import scheduling
scheduling.TOGETHER = ('test_together.py',)
scheduling.LANES = (('test_one.py', 'test_two.py'),)
scheduling.PACKAGES = ('package',)

def pytest_xdist_make_scheduler(config, log):
    return scheduling.scheduling(config, log)
"""
# If the tests may run on any worker, each waits until another worker has run some too.
TESTS = """
import glob
import os
import time
import pytest

WORKERS = {workers}

@pytest.mark.parametrize('number', range(12))
def test_worker(number):
    open(f'{{__name__}}.{{os.environ["PYTEST_XDIST_WORKER"]}}', 'w').close()
    end = time.monotonic() + 60.0
    while len(glob.glob(f'{{__name__}}.gw*')) < WORKERS and time.monotonic() < end:
        time.sleep(0.01)
"""


def workers_of(folder: Path, dist: str, **files: int) -> list[set[str]]:
    """Run test files that each wait for some number of workers; return the workers per file."""
    (folder / 'conftest.py').write_text(CONFTEST)
    (folder / 'pytest.ini').write_text(f'[pytest]\npythonpath = {ROOT / "test" / "support"}\n')
    for name, workers in files.items():
        file = folder / f'{name}.py'
        file.parent.mkdir(exist_ok=True)
        file.write_text(TESTS.format(workers=workers))
    done = subprocess.run(
        [sys.executable, '-m', 'pytest', '-n', '2', '--dist', dist, '-q'],
        cwd=folder,
        capture_output=True,
        text=True,
    )
    assert f'{12 * len(files)} passed' in done.stdout, done.stdout + done.stderr
    return [{path.suffix for path in folder.glob(f'{Path(name).name}.gw*')} for name in files]


@pytest.mark.slow
@pytest.mark.soak
def test_grouped_file_runs_on_one_worker_and_other_tests_on_any(tmp_path: Path) -> None:
    together, apart = workers_of(tmp_path, 'loadscope', test_together=1, test_apart=2)
    assert (len(together), len(apart)) == (1, 2)


@pytest.mark.slow
@pytest.mark.soak
def test_the_files_of_a_lane_go_to_one_worker(tmp_path: Path) -> None:
    one, two, other = workers_of(tmp_path, 'loadfile', test_one=1, test_two=1, test_third=1)
    assert one == two != other


@pytest.mark.slow
@pytest.mark.soak
def test_the_files_of_a_package_go_to_one_worker(tmp_path: Path) -> None:
    files = dict.fromkeys(('package/test_first', 'package/test_second', 'test_third'), 1)
    first, second, other = workers_of(tmp_path, 'loadfile', **files)
    assert first == second != other


def test_files_in_scheduling_groups_exist() -> None:
    assert all((ROOT / file).is_file() for file in TOGETHER)
    assert all((ROOT / directory / '__init__.py').is_file() for directory in PACKAGES)
    names = [path.name for path in (ROOT / 'test' / 'node').rglob('test_*.py')]
    assert all(names.count(name) == 1 for lane in LANES for name in lane)
