"""
Adding a feature takes one directory, its name in `features/__init__.py`, and `make generate`.

These tests add the template `support/new_feature/tally/` to a copy of the package, and run it.
"""

from __future__ import annotations

import os
from pathlib import Path
import shutil
import subprocess
import sys

import pytest
from swarm_testing.patience import WAIT_S

SUPPORT = Path(__file__).parents[4] / 'support'
ROOT = Path(__file__).parents[5]
PACKAGE = ROOT / 'swarm_consensus'
NEW = SUPPORT / 'new_feature'
SWARM = ('-m', 'swarm_consensus.cli.main')
FILE = """\
swarm: tally
robots: [alpha, beta, gamma]
storage: {folder: state}
consensus: {tally_amount_max: 5, election_ticks: 100}
topics: {add_to_tally: add_to_tally}
subjects:
  sign: {labels: [stop, go]}
"""


@pytest.fixture(scope='module')
def package(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """Return the environment variables that select the package with the new feature."""
    root = tmp_path_factory.mktemp('new_feature')
    features = root / PACKAGE.name / 'features'
    shutil.copytree(PACKAGE, features.parent)
    shutil.copytree(NEW / 'tally', features / 'tally')
    table = features / '__init__.py'
    table.write_text(
        table.read_text().replace('_DIRECTORIES = (\n', "_DIRECTORIES = (\n    'tally',\n")
    )
    # Without PYTHONSAFEPATH, the package in the working directory would take precedence.
    return {'PYTHONPATH': f'{root}{os.pathsep}{SUPPORT}', 'PYTHONSAFEPATH': '1'}


def run(environment: dict[str, str], *arguments: str | Path, code: int = 0) -> str:
    """Run Python; return its output, or its errors if it is expected to fail."""
    done = subprocess.run(
        [sys.executable, *arguments], env=environment, capture_output=True, text=True
    )
    assert done.returncode == code, done.stdout + done.stderr
    return (done.stderr if code else done.stdout).strip()


def test_new_feature_needs_one_line_outside_its_directory(package: dict[str, str]) -> None:
    copy = Path(package['PYTHONPATH'].partition(os.pathsep)[0]) / PACKAGE.name
    changes = subprocess.run(
        ['diff', '-r', '-x', '__pycache__', '-x', 'tally', PACKAGE, copy],
        capture_output=True,
        text=True,
    ).stdout.splitlines()
    assert [line for line in changes if line.startswith(('<', '>', 'Only'))] == [">     'tally',"]


@pytest.mark.soak
def test_its_finding_and_verbs_need_only_generated_files(package, tmp_path: Path) -> None:
    """Without a manual change, the docs and the page list them, and the tests of lists pass."""
    root = Path(package['PYTHONPATH'].partition(os.pathsep)[0])
    shutil.copytree(root / PACKAGE.name, tmp_path / PACKAGE.name)
    for directory in ('config', 'docs', 'tools', 'test/package'):
        shutil.copytree(ROOT / directory, tmp_path / directory)
    paths = os.pathsep.join(map(str, (tmp_path, tmp_path / 'tools', SUPPORT)))
    environment = {**os.environ, **package, 'PYTHONPATH': paths}
    expected = {
        'config/swarm.yaml': 'tally_amount_max',
        'docs/commands.md': '| `swarm tally-lines FILE` | Add the number of lines',
        'docs/doctor.md': '| `tally-amount-refused` | a robot has refused',
        'docs/parameters.md': 'tally_amount_max',
        'swarm_consensus/views/live/page/finding_buttons.js': "'tally-amount-refused': 'service",
    }
    assert run(environment, '-m', 'generated_files').split() == list(expected)
    for name, text in expected.items():
        assert text in (tmp_path / name).read_text()
    tests = (
        'test_generated_files.py',
        'test_finding_fixes.py',
        'test_case_tables.py::test_every_unicode_case_names_a_command',
    )
    run(environment, '-m', 'pytest', '-q', *(tmp_path / 'test/package' / test for test in tests))


def test_new_feature_replicates_once_and_through_snapshots(package: dict[str, str]) -> None:
    pytest_ = ('-m', 'pytest', '-q', '--noconftest', '-p', 'no:cacheprovider')
    assert '2 passed' in run({**os.environ, **package}, *pytest_, NEW / 'in_simulation.py')


@pytest.mark.soak
def test_it_passes_the_layer_test(package: dict[str, str]) -> None:
    root = Path(package['PYTHONPATH'].partition(os.pathsep)[0])
    test = root / 'test' / 'package' / 'test_layers.py'
    test.parent.mkdir(parents=True)
    shutil.copy(SUPPORT.parent / 'package' / test.name, test)
    rules = 'role_allows or require or readme or defined_once'
    assert '5 passed' in run({**os.environ, **package}, '-m', 'pytest', '-q', test, '-k', rules)


def test_a_wrong_name_names_the_feature_and_the_fix(package) -> None:
    root = Path(package['PYTHONPATH'].partition(os.pathsep)[0])
    manifest = root / PACKAGE.name / 'features' / 'tally' / 'manifest.py'
    text = manifest.read_text()
    manifest.write_text(text.replace("name='tally'", "name='count'"))
    try:
        environment = {**os.environ, **package, 'PYTHONDONTWRITEBYTECODE': '1'}
        shutil.rmtree(manifest.with_name('__pycache__'), ignore_errors=True)
        error = run(environment, *SWARM, '--help', code=1)
    finally:
        manifest.write_text(text)
    assert 'feature tally: ' in error and "set name='tally' in its manifest.py" in error


def test_new_feature_setting_is_validated(package: dict[str, str], tmp_path: Path) -> None:
    file = tmp_path / 'swarm.yaml'
    file.write_text(FILE.replace('tally_amount_max: 5', 'tally_amount_max: 0'))
    error = run({**os.environ, **package}, *SWARM, 'check', file, code=2)
    assert 'tally_amount_max' in error and '1000000' in error


@pytest.mark.soak
def test_new_feature_verb_and_client_work_on_real_robots(
    processes, package, tmp_path: Path
) -> None:
    environment = {**processes.environment, **package}
    file = tmp_path / 'swarm.yaml'
    file.write_text(FILE)
    up = [sys.executable, *SWARM, 'up', str(file), '--stop-timeout', str(WAIT_S)]
    swarm = processes.start(up, 'swarm up', environment)
    swarm.wait_for_output('ready after')

    def tally(amount: int, robot: str, code: int = 0) -> str:
        words = ('tally', str(amount), '--robot', robot, '--timeout', str(WAIT_S))
        return run(environment, *SWARM, *words, code=code)

    assert tally(3, 'alpha') == 'the tally is 3'
    assert 'alpha/' not in swarm.wait_for_output('alpha adds 3 to the tally')
    assert run(environment, NEW / 'with_client.py') == 'the tally is 7'
    assert tally(6, 'gamma', code=1) == 'the amount is 6, must be from 1 to 5'
    assert tally(5, 'gamma') == 'the tally is 12'
    items = tmp_path / 'items.txt'
    items.write_text('box\npallet\n')
    options = ('--robot', 'beta', '--timeout', str(WAIT_S))
    assert run(environment, *SWARM, 'tally-lines', items, *options) == 'the tally is 14'
    assert swarm.interrupt() == 0
