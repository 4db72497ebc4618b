"""Follows docs/getting-started.md verbatim: model, swarm.yaml, cameras and behaviour."""

from __future__ import annotations

from pathlib import Path
import shlex
import subprocess
import sys

import pytest
from swarm_testing.manual import examples
from swarm_testing.processes import ProcessGroup

from swarm_consensus.core.settings.swarm_file import load_swarm

COMMAND = [sys.executable, '-m', 'swarm_consensus.cli.main']


def command(line: str) -> list[str]:
    return [*COMMAND, *shlex.split(line)[1:]]


def write_programs(page: Path, folder: Path) -> None:
    """Write the page's programs, each named by its first line."""
    for program in examples(page, 'python'):
        (folder / program.partition('\n')[0].removeprefix('# ')).write_text(program)


def test_getting_started_guide_leads_to_a_decision_of_three_robots(
    repository: Path, processes: ProcessGroup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    page = repository / 'docs' / 'getting-started.md'
    write_programs(page, tmp_path)
    monkeypatch.chdir(tmp_path)
    subprocess.run([sys.executable, 'make_model.py'], check=True)
    here, on_robots = (each for each in examples(page, 'sh') if each.startswith('swarm init'))
    printed = subprocess.check_output(command(here), text=True)
    assert [Path('swarm.yaml').read_text()] == list(examples(page, 'yaml'))
    check, up, top = (command(line) for line in printed.splitlines() if line.startswith('  '))
    assert processes.start(check).wait() == 0
    swarm = processes.start(up, 'swarm up')
    assert '3 of 3 robots' in swarm.wait_for_output('ready after')
    processes.start([sys.executable, 'cameras.py'], 'cameras')
    behaviour = processes.start([sys.executable, 'behaviour.py'], 'behaviour')
    behaviour.wait_for_output('the swarm sees red')
    assert processes.start(top, 'swarm top').wait() == 0
    Path('swarm.yaml').unlink()
    assert processes.start(command(on_robots)).wait() == 0
    assert load_swarm('swarm.yaml').network.discovery == 'subnet'
