"""
A new replicated type costs its own files and six lines elsewhere.

`support/new_feature/` has those of one: its state, its feature in the runtime, its service and its
client. Here they are put into a copy of the package, which then runs.
"""

from __future__ import annotations

import os
from pathlib import Path
import shutil
import subprocess
import sys

import pytest
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.core.runtime.formats import NEWEST_FORMAT

SUPPORT = Path(__file__).parents[1] / 'support'
PACKAGE = Path(__file__).parents[2] / 'swarm_consensus'
NEW = SUPPORT / 'new_feature'

# Lines that are added outside of its own files, each with the line that it stands behind.
LINES = {
    'core/runtime/feature_table.py': (
        (
            'from swarm_consensus.core.decisions.requests import SubjectRequests',
            'from swarm_consensus.core.runtime.tally_feature import TallyFeature',
        ),
        ('    ModelFeature,', '    TallyFeature,'),
    ),
    'core/node/consensus_parts.py': (
        (
            'from swarm_consensus.core.node.subject_services import SubjectServices',
            'from swarm_consensus.nodes.tally_services import TallyServices',
        ),
        ('    model_services,', '    TallyServices,'),
    ),
    'client/features.py': (
        (
            'from swarm_consensus.features.shared_state.client.methods import AsyncioSharedState, SharedState',  # noqa: E501
            'from swarm_consensus.client.tally import AsyncioTally, Tally',
        ),
        ('    tasks = Feature(Tasks, AsyncioTasks)', '    tally = Feature(Tally, AsyncioTally)'),
    ),
}


@pytest.fixture(scope='module')
def package(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """Variables by which Python finds the package with the new feature."""
    root = tmp_path_factory.mktemp('new_feature')
    copy = root / PACKAGE.name
    shutil.copytree(PACKAGE, copy, ignore=shutil.ignore_patterns('__pycache__'))
    shutil.copytree(NEW / PACKAGE.name, copy, dirs_exist_ok=True)
    for name, added in LINES.items():
        text = (copy / name).read_text()
        for behind, line in added:
            assert text.count(f'{behind}\n') == 1, f'{name}: {behind}'
            text = text.replace(f'{behind}\n', f'{behind}\n{line}\n')
        (copy / name).write_text(text)
    # Safe: else the package in the current folder would go first.
    return {'PYTHONPATH': f'{root}{os.pathsep}{SUPPORT}', 'PYTHONSAFEPATH': '1'}


def run(program: str, environment: dict[str, str]) -> list[str]:
    done = subprocess.run(
        [sys.executable, NEW / program], env=environment, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stderr
    return done.stdout.split()


def test_it_takes_six_lines_elsewhere() -> None:
    assert sum(map(len, LINES.values())) <= 6


def test_it_is_replicated_once_and_through_snapshots(package: dict[str, str]) -> None:
    assert run('in_simulation.py', {**os.environ, **package}) == ['12'] * 3


def test_it_is_served_by_a_robot_and_its_client(processes, package) -> None:
    environment = {**processes.environment, **package}
    robot = RobotProcesses(processes, 1).start('robot_1', environment=environment)
    robot.wait_for_output(f'all robots know format {NEWEST_FORMAT}')
    assert run('client.py', environment) == ['1', '2']
