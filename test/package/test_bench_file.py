"""build/bench.json keeps the results of earlier runs, and the README's figure is current."""

import importlib
import json
from pathlib import Path
import re
import subprocess
import sys

import pytest

ROOT = Path(__file__).resolve().parents[2]


@pytest.fixture(name='bench')
def bench_program(monkeypatch):
    monkeypatch.syspath_prepend(ROOT)
    yield importlib.import_module('bench.__main__')
    for name in [name for name in sys.modules if name.partition('.')[0] == 'bench']:
        del sys.modules[name]


def part(value):
    return {'commit': 'abc', 'rows': [{'name': 'a figure', 'value': value}]}


def test_running_one_benchmark_keeps_the_results_of_the_others(bench, tmp_path):
    file = tmp_path / 'build' / 'bench.json'
    bench.keep(file, 'raft_disk', part(1))
    bench.keep(file, 'decision', part(2))
    bench.keep(file, 'raft_disk', part(3))
    # The file has the newest result of each benchmark, in execution order.
    assert list(json.loads(file.read_text())['benches'].items()) == [
        ('decision', part(2)),
        ('raft_disk', part(3)),
    ]
    assert [entry.name for entry in file.parent.iterdir()] == ['bench.json']


@pytest.mark.parametrize(
    'text', ['', '{', '[]', '{"benches": 1}', '{"benches": {"agreed": {"rows": []}}}']
)
def test_unrecognized_bench_file_is_renamed_as_a_backup(bench, tmp_path, capsys, text):
    file = tmp_path / 'bench.json'
    file.write_text(text)
    bench.keep(file, 'decision', part(2))
    assert (tmp_path / 'bench.json.old').read_text() == text
    assert 'is not of this bench' in capsys.readouterr().err
    assert bench.earlier(file) == {'decision': part(2)}


def test_recorded_commit_marks_a_dirty_working_tree(bench, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv('GIT_CEILING_DIRECTORIES', str(tmp_path.parent))
    assert bench.commit() == ''

    def git(*arguments):
        subprocess.run(['git', *arguments], check=True, capture_output=True)

    (tmp_path / 'code').write_text('measured')
    git('init')
    git('add', 'code')
    git('-c', 'user.name=a', '-c', 'user.email=a@b.c', 'commit', '-m', 'a')
    clean = bench.commit()
    assert re.fullmatch('[0-9a-f]{12}', clean)
    (tmp_path / 'code').write_text('other')
    assert bench.commit() == f'{clean}+'


@pytest.mark.slow
@pytest.mark.soak
def test_decision_delay_in_readme_matches_the_benchmark(bench):
    """The delay depends on the defaults of `swarm init`. Virtual time makes it repeatable."""
    live = importlib.import_module(bench.MODULES['live_decision'])
    # The README quotes the worst case among equally fast models, which is 0.9 s per image.
    time_s, floor_s = live.time_and_floor_s((0.9,) * 3, {}, live.SEEDS)
    (published,) = re.findall(r'up to (\d+) % later', (ROOT / 'README.md').read_text())
    assert 100 * (time_s / floor_s - 1) == pytest.approx(int(published), abs=2)
