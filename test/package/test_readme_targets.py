"""The programs behind the README's `make bench` and `make docs` run."""

from __future__ import annotations

import json
import os
from pathlib import Path
import subprocess
import sys

import pytest
from swarm_testing.manual import README, ROOT, spans

pytestmark = pytest.mark.slow


def test_benchmark_of_the_readme_prints_a_table_and_writes_its_file(tmp_path: Path) -> None:
    (command,) = (span for span in spans(README) if span.startswith('make bench '))
    name = command.removeprefix('make bench ONLY=')
    printed = subprocess.check_output(
        [sys.executable, '-m', 'bench'],
        cwd=tmp_path,
        env={**os.environ, 'ONLY': name, 'PYTHONPATH': str(ROOT)},
        text=True,
    )
    rows = json.loads((tmp_path / 'build' / 'bench.json').read_text())['benches'][name]['rows']
    assert rows
    for row in rows:
        assert row['value'] > 0
        assert row['name'] in printed


def test_manual_builds_as_a_site_without_warnings(tmp_path: Path) -> None:
    options = ['--quiet', '--fail-on-warning', '--conf-dir', 'docs']
    subprocess.run([sys.executable, '-m', 'sphinx', *options, '.', tmp_path], cwd=ROOT, check=True)
    assert (tmp_path / 'docs' / 'index.html').is_file()
    assert 'consensus_node' in (tmp_path / 'searchindex.js').read_text()
