"""The result pages match their stored data, and show what is missed, missing or unreliable."""

import asyncio
import importlib
from pathlib import Path
import shutil
import sys
from types import SimpleNamespace

import pytest

ROOT = Path(__file__).resolve().parents[2]
PAGE = (ROOT / 'docs' / 'performance.md').read_text()
PAGES = PAGE + (ROOT / 'bench' / 'results' / 'consensus.md').read_text()


@pytest.fixture(name='bench')
def evaluation_modules(monkeypatch, tmp_path):
    """Yield the modules of the evaluation, and a copy of its stored results."""
    monkeypatch.syspath_prepend(ROOT)
    main = importlib.import_module('bench.evaluation.__main__')
    results = main.Results(shutil.copytree(main.Results().directory, tmp_path / 'data'))
    yield SimpleNamespace(
        main=main, results=results, page=lambda: main.page.rewritten(PAGES, results)
    )
    for name in [name for name in sys.modules if name.partition('.')[0] == 'bench']:
        del sys.modules[name]


def test_performance_page_matches_its_data(bench):
    assert bench.page() == PAGES, 'run: make evaluation MEASURE=0'


def test_every_evaluation_part_has_a_benchmark_module(bench):
    assert set(bench.main.PARTS) <= set(bench.main.MODULES)


def test_performance_page_marks_a_missed_goal_and_a_short_run(bench):
    result = bench.results.of('decision')
    for row in result['rows']:
        row |= {'value': 777, 'goal': 16, 'holds': False}
    bench.results.save('decision', result | {'short': True})
    figures, _, goals = bench.page().partition('## Goals')
    assert '| 777 times | at most 16 times | **no** |' in goals
    assert '| decision on 3 robots, p50 | at most 16 ms | **no** |' in goals
    warning = '**The figures of `decision` are unreliable: short run of one round.**'
    assert warning in figures and warning in goals


def test_levels_report_wifi_and_bytes_and_count_missing_answers_against_goals(bench, monkeypatch):
    def simulate(levels, subjects, faults, seed):
        answered = subjects[:30] if faults.wifi else subjects
        return dict.fromkeys(answered, 7.0), 100 + 1_000 * faults.loss

    levels = importlib.import_module('bench.evaluation.levels')
    monkeypatch.setattr(levels, 'simulate', simulate)
    bench.results.save('levels', bench.results.of('levels') | {'rows': levels.rows()})
    page = bench.page()
    assert 'like Wi-Fi | 7 ms, 7 ms, 50 % |' in page
    assert '| fused, p95 at 10 % loss | at most 25 ms | yes |' in page
    assert '| agreed like Wi-Fi, p95 at 10 % loss | at most 150 ms | **no** |' in page
    assert 'bytes against no loss at 30 % loss | 4 times | at most 2.5 times | **no** |' in page


def test_page_for_users_has_no_internal_goals_or_commits(bench):
    assert '| goal |' not in PAGE
    assert bench.results.of('client')['commit'] not in PAGE


def test_unknown_table_is_rejected(bench):
    with pytest.raises(ValueError, match='no table named speed; there are problems, latency'):
        bench.main.page.rewritten('<!--table:speed--><!--end-->', bench.results)


def test_stalled_write_delays_no_later_one_and_a_failure_counts_as_the_timeout(bench, monkeypatch):
    writes = importlib.import_module('bench.lossy_write.writes')
    monkeypatch.setattr(writes, 'TIMEOUT_S', 0.5)
    monkeypatch.setattr(writes, 'PERIOD_S', 0)
    events = []

    async def write(key):
        try:
            return await asyncio.Future() if key == 'load/0' else key == 'load/1'
        finally:
            events.append(key)

    took_s = asyncio.run(writes.time_writes(write, 3))
    assert events == ['load/1', 'load/2', 'load/0']
    assert [each == writes.TIMEOUT_S for each in took_s] == [True, False, True]


def test_failed_benchmarks_are_reported_and_keep_earlier_data(bench, monkeypatch):
    rows, ran = bench.results.rows('decision'), []
    monkeypatch.setenv('PATH', '')
    monkeypatch.setattr(bench.main, 'run', lambda command: ran.append(command[-1]) or 'exit code 1')
    (bench.results.directory / 'levels.json').unlink()
    bench.main.run_parts(bench.results, ['client', 'decision', 'levels'], short=False)
    assert ran == ['decision', 'levels']
    assert bench.results.rows('decision') == rows
    page = bench.page()
    assert '`client` failed (needs etcd on the PATH: apt install etcd-server)' in page
    assert '`decision` failed (exit code 1); its figures are from an earlier run.' in page
    assert '`levels` failed (exit code 1).' in page


def test_hanging_benchmark_is_killed_on_timeout(bench):
    command = [sys.executable, '-c', 'import time; time.sleep(60)']
    bench.main.CLEAN_UP_S = 0.1
    assert bench.main.run(command, limit_s=0.1) == 'timeout after 0.1 s'
