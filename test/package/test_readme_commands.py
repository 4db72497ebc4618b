"""
Each command that the README shows runs in a test, or has a reason why it cannot.

The tests that need robots or a build are elsewhere, and get their command from `readme_command`.
"""

from __future__ import annotations

import json
import os
from pathlib import Path
import subprocess

import pytest
from swarm_testing.declarations import passed_to
from swarm_testing.manual import README, ROOT
from swarm_testing.readme import WITHOUT_SET_UP, commands_of, readme_command, recipe

PIP = 'python3 -m pip install --user --break-system-packages'
CHANGES_THE_MACHINE = 'it would change the system Python; test_wheels_resolve.py resolves the list'
NOT_TESTED = {
    'make test': 'it runs the tests',
    'make test-all': 'it runs the tests',
    'source .venv/bin/activate': 'the script belongs to venv',
    'mkdir -p ~/ws/src': "it creates the reader's workspace",
    'cd ~/ws/src': "it enters the reader's workspace",
    'cd ..': "it enters the reader's workspace",
    'git clone <this repository> swarm_consensus': 'it needs the address of the repository',
    'rosdep install --from-paths src --ignore-src -y': (
        'it needs root and the ROS 2 apt repository; test_metadata.py checks the keys'
    ),
    f'{PIP} -r src/swarm_consensus/requirements-ros.txt': CHANGES_THE_MACHINE,
    "python3 -c 'import onnxruntime'": 'it only decides whether the next command runs',
    f'{PIP} -c src/swarm_consensus/requirements-ros.txt onnxruntime': CHANGES_THE_MACHINE,
}


def test_every_command_of_the_readme_has_a_test_or_a_reason() -> None:
    assert commands_of(README) == passed_to(readme_command) | NOT_TESTED.keys()


@pytest.mark.slow
def test_benchmark_prints_a_table_and_writes_its_file(tmp_path: Path) -> None:
    (tmp_path / 'bench').symlink_to(ROOT / 'bench')
    printed = subprocess.check_output(
        [*readme_command('make bench ONLY=detection'), *WITHOUT_SET_UP],
        cwd=tmp_path,
        env={**os.environ, 'MAKEFLAGS': ''},
        text=True,
    )
    benches = json.loads((tmp_path / 'build' / 'bench.json').read_text())['benches']
    assert benches.keys() == {'detection'}
    assert benches['detection']['rows']
    for row in benches['detection']['rows']:
        assert row['value'] > 0
        assert row['name'] in printed


@pytest.mark.slow
def test_manual_builds_as_a_site_without_warnings(tmp_path: Path) -> None:
    # An earlier build in the usual directory would hide the warnings of unchanged pages.
    *command, _directory = recipe(readme_command('make docs'))
    built = subprocess.run([*command, tmp_path], cwd=ROOT, capture_output=True, text=True)
    assert built.returncode == 0 and 'WARNING' not in built.stderr, built.stderr
    assert (tmp_path / 'docs' / 'index.html').is_file()
    assert 'consensus_node' in (tmp_path / 'searchindex.js').read_text()


def test_commands_are_found_in_blocks_and_in_sentences(tmp_path: Path) -> None:
    page = tmp_path / 'page.md'
    page.write_text('`swarm top` or `GUI=1`, not `swarm.yaml`\n```sh\ncd a && make b  # c\n```\n')
    assert commands_of(page) == {'swarm top', 'GUI=1', 'cd a', 'make b'}
