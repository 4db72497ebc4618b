"""`swarm --help`, and the completion script in a real bash."""

from __future__ import annotations

from pathlib import Path
import subprocess
import sys

import pytest

from swarm_consensus.cli.main import main

COMPLETE = """
source ./script
for line; do
  read -ra COMP_WORDS <<< "$line"
  COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
  _shtab_swarm
  echo "${COMPREPLY[*]}"
done
"""
HELP = """
import atexit, sys
from swarm_consensus.cli._support.verbs import verb_modules
from swarm_consensus.cli.main import main
atexit.register(lambda: print('imported:', *sys.modules.keys() & verb_modules().values()))
main(['--help'])
"""


def test_bash_completes_verbs_options_and_files(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(['completion', 'bash']) == 0
    (tmp_path / 'script').write_text(capsys.readouterr().out)
    (tmp_path / 'team.yaml').touch()
    wanted = {
        'swarm ini': 'init',
        'swarm kv pu': 'put',
        'swarm up te': 'team.yaml',
        'swarm up team.yaml --log-f': '--log-format',
        'swarm service install team.yaml --log-format j': 'json',
    }
    output = subprocess.check_output(['bash', '-c', COMPLETE, '', *wanted], cwd=tmp_path, text=True)
    assert output.splitlines() == list(wanted.values())


@pytest.mark.slow
def test_help_groups_the_verbs_without_importing_them() -> None:
    *sections, last = subprocess.check_output([sys.executable, '-c', HELP], text=True).split('\n\n')
    assert last.startswith('For developers:') and '  simulate ' in last
    assert last.endswith('imported:\n')
    assert any(each.startswith('Operate') and '  stop ' in each for each in sections)
