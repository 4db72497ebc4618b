"""
Random swarms keep every invariant under mixed faults, and recover once the faults end.

The seed determines the whole run; a failure prints the command that replays it.
"""

from __future__ import annotations

from functools import lru_cache
import os
from pathlib import Path
import subprocess
import sys

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.seeds import seeds

from swarm_consensus.simulation.failures import failure_text
from swarm_consensus.simulation.report import command
from swarm_consensus.simulation.storm import StormReport, run_seed

SEEDS = 60


@lru_cache
def weathered(seed: int) -> StormReport | None:
    """Run a seed and cache the report; fail the test if the run fails."""
    report, error, _ = run_seed(seed)
    if error is not None:
        pytest.fail(failure_text(seed, error, run_seed, command(seed)), pytrace=False)
    return report


@seeds(SEEDS)
def test_invariants_hold_under_random_faults(seed: int) -> None:
    weathered(seed)


@pytest.mark.slow
def test_replies_to_retried_proposals_do_not_starve_the_log_under_a_budget() -> None:
    """In this seed, eight robots write 2 kB each with a budget of 9.6 kB/s."""
    weathered(862)


@pytest.mark.slow
@pytest.mark.soak
def test_storms_actually_inject_faults() -> None:
    """The drawn faults really occur, so the invariants do not hold trivially."""
    reports: list[StormReport] = []
    for seed in range(SEEDS):
        report = weathered(seed)
        assert report is not None
        reports.append(report)
    outcomes: dict[str, int] = {}
    for report in reports:
        for name, count in report.outcomes.items():
            outcomes[name] = outcomes.get(name, 0) + count
    assert {min(report.robots, 8) for report in reports} == set(range(1, 9))
    assert {'SmallMtus', 'Congestion'} <= {name for each in reports for name in each.troubles}
    assert sum(report.crashes for report in reports) > 300
    assert sum(report.term > 3 for report in reports) > SEEDS // 4
    assert sum(report.epochs for report in reports) > 400
    assert sum(report.shared for report in reports) > 400
    ends = (
        'read, not read, written, compared, put, ranged, again, unknown, refused, '
        'agreed, agreed compared, read agreed, overlapping'
    )
    for name in ends.split(', '):
        assert outcomes[name] > 50, (name, outcomes)


@pytest.mark.slow
@pytest.mark.soak
def test_storm_run_is_deterministic_across_processes() -> None:
    """A seed gives the same digest in processes with different string hashing."""
    program = (
        'from swarm_consensus.simulation.storm import run_seed\n'
        'for seed in (11, 22, 24, 28):\n'
        '    print(run_seed(seed)[0].digest)\n'
    )
    root = Path(__file__).resolve().parents[2]
    found = {
        subprocess.run(  # noqa: S603
            [sys.executable, '-c', program],
            env={**os.environ, 'PYTHONHASHSEED': hash_seed, 'PYTHONPATH': str(root)},
            capture_output=True,
            text=True,
            check=True,
            timeout=WAIT_S,
        ).stdout
        for hash_seed in ('0', '4242')
    }
    here = [weathered(seed) for seed in (11, 22, 24, 28)]
    found.add(''.join(f'{report.digest}\n' for report in here if report is not None))
    assert len(found) == 1, found
    assert len(set(found.pop().split())) == 4, 'every seed is another run'
