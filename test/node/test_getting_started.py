"""Follows docs/getting-started.md verbatim: model, swarm.yaml, cameras and behaviour."""

from __future__ import annotations

from pathlib import Path
import subprocess
import sys

import pytest
from swarm_testing.manual import examples
from swarm_testing.processes import ProcessGroup

from swarm_consensus.core.settings.swarm_file import parse_swarm

COMMAND = [sys.executable, '-m', 'swarm_consensus.cli.main']


def write_files(page: Path, folder: Path) -> None:
    """Write the page's swarm.yaml and its programs, each named by its first line."""
    for program in examples(page, 'python'):
        (folder / program.partition('\n')[0].removeprefix('# ')).write_text(program)
    whole, network = examples(page, 'yaml')
    (folder / 'swarm.yaml').write_text(whole)
    (folder / 'on_robots.yaml').write_text(whole + network)


def test_three_robots_decide_with_the_model_of_the_page(
    repository: Path, processes: ProcessGroup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_files(repository / 'docs' / 'getting-started.md', tmp_path)
    monkeypatch.chdir(tmp_path)
    subprocess.run([sys.executable, 'make_model.py'], check=True)
    subprocess.run([*COMMAND, 'check', 'swarm.yaml'], check=True)
    swarm = processes.start([*COMMAND, 'up', 'swarm.yaml'], 'swarm up')
    assert '3 of 3 robots' in swarm.wait_for_output('ready after')
    processes.start([sys.executable, 'cameras.py'], 'cameras')
    behaviour = processes.start([sys.executable, 'behaviour.py'], 'behaviour')
    behaviour.wait_for_output('the swarm sees red')
    for_robots = (tmp_path / 'on_robots.yaml').read_text()
    assert parse_swarm(for_robots, tmp_path / 'on_robots.yaml').network.discovery == 'subnet'
