"""The seeds and the corpus of the fuzz targets (tools/fuzz), which need no atheris."""

import os
from pathlib import Path
import subprocess
import sys

import pytest

TOOLS = Path(__file__).resolve().parents[2] / 'tools'


def run(*arguments: str) -> subprocess.CompletedProcess[str]:
    """Run Python in a process of its own, since some targets confine theirs."""
    path = os.pathsep.join(filter(None, [str(TOOLS), os.environ.get('PYTHONPATH')]))
    environment = os.environ | {'PYTHONPATH': path}
    command = [sys.executable, *arguments]
    return subprocess.run(command, env=environment, capture_output=True, text=True)


@pytest.mark.slow
def test_no_input_of_the_corpus_breaks_a_decoder() -> None:
    done = run('-m', 'fuzz.corpus')
    assert done.returncode == 0, done.stderr


def test_fuzz_corpus_stays_below_its_size_limit() -> None:
    assert sum(path.stat().st_size for path in (TOOLS / 'fuzz' / 'corpus').iterdir()) < 200_000


@pytest.mark.slow
def test_fuzz_input_cannot_access_files_or_import_modules(tmp_path: Path) -> None:
    (tmp_path / 'labels.txt').write_text('a\nb\n')
    (tmp_path / 'own_rule.py').write_text('print("imported")')
    program = f"""
import sys
sys.path.append({str(tmp_path)!r})
from fuzz.targets.swarm_file import run
from fuzz.sandbox import Escaped
from swarm_consensus.core.settings.swarm_file import load_swarm
run(b'{{swarm: s, robots: 4, subjects: {{a: {{level: agreed, fusion: "own_rule:f"}}}}}}')
run(b'{{swarm: s, robots: 1, subjects: {{a: {{labels_file: {tmp_path}/labels.txt}}}}}}')
try:
    load_swarm('{tmp_path}/labels.txt')
except Escaped:
    print('confined')
"""
    done = run('-c', program)
    assert done.stdout == 'confined\n', done.stderr
