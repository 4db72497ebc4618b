"""
The agreement's guarantees hold against an adversary that schedules, delays, reboots and lies.

The seed determines the whole run; a failure prints the command that replays it.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from functools import lru_cache
import os
from pathlib import Path
import subprocess
import sys

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.seeds import seeds

from swarm_consensus.features.agreed.protocol import quorum
from swarm_consensus.features.agreed.protocol.errors import AgreementConfigError
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.simulation.adversary.arena import (
    SCRIPTS,
    AdversaryReport,
    AdversaryRun,
    AgreementTrace,
    run_seed,
)
from swarm_consensus.simulation.adversary.liars import LIARS
from swarm_consensus.simulation.adversary.plan import draw
from swarm_consensus.simulation.adversary.radio import RADIO
from swarm_consensus.simulation.adversary.report import command
from swarm_consensus.simulation.adversary.styles import STYLES
from swarm_consensus.simulation.checks.facts import InvariantBroken
from swarm_consensus.simulation.failures import failure_text

# Enough seeds to draw every size, strategy and style.
SEEDS = 400
EQUAL = (3, 11, 12, 19, 26)


@lru_cache(1000)
def fought(seed: int) -> tuple[AdversaryReport | None, Exception | None]:
    """Run a seed and cache the result for other tests in this process."""
    report, error, _ = run_seed(seed)
    return report, error


@pytest.mark.slow
@seeds(150, costly=True)
def test_agreement_invariants_hold_against_an_adversary(seed: int) -> None:
    _, error = fought(seed)
    if error is not None:
        pytest.fail(failure_text(seed, error, run_seed, command(seed)), pytrace=False)


def test_seeds_cover_every_size_strategy_and_style() -> None:
    """The seeds cover every size, strategy and style, so none passes untested."""
    plans = [draw(seed) for seed in range(1, SEEDS + 1)]
    sizes = Counter((plan.lies, plan.robots) for plan in plans)
    assert set(sizes) == {
        *((True, robots) for robots in (4, 7, 10, 13)),
        *((False, robots) for robots in (3, 5, 7)),
    }
    for plan in plans:
        assert plan.faults == (plan.robots - 1) // (3 if plan.lies else 2)
        assert len(plan.liars) + len(plan.crashes) <= plan.faults
    assert {plan.style for plan in plans} == {*STYLES, *SCRIPTS, RADIO}
    lied = Counter(
        (name, plan.common)
        for plan in plans
        if plan.style not in SCRIPTS
        for name in plan.liars.values()
    )
    for name in LIARS:
        assert lied[name, True] and lied[name, False], (name, lied)


@pytest.mark.slow
def test_adversary_runs_actually_inject_faults() -> None:
    """The drawn faults really occur, so the guarantees do not hold trivially."""
    reports: list[AdversaryReport] = []
    for seed in range(1, 121):
        report, error = fought(seed)
        assert report is not None, error
        reports.append(report)
    assert sum(report.reboots for report in reports) > 100
    assert sum(report.crashed for report in reports) > 10
    assert sum(report.dropped for report in reports) > 500
    assert sum(report.accused for report in reports) > 1_000
    # The scripted adversaries push the robots past the rounds with a predictable coin.
    for style in SCRIPTS:
        followed = [report.followed for report in reports if report.plan.style == style]
        assert sum(followed) > 3 * len(followed), (style, followed)


@pytest.mark.parametrize('faults', [1, 2, 3, 4])
def test_quorum_sizes_reject_too_few_robots_for_the_fault_count(faults: int) -> None:
    """The guarantees cannot hold with n = 3f for liars or n = 2f for crashes."""
    with pytest.raises(AgreementConfigError, match=f'; {3 * faults + 1} robots are needed'):
        QuorumSizes(3 * faults, faults, lies=True)
    with pytest.raises(AgreementConfigError, match=f'; {2 * faults + 1} robots are needed'):
        QuorumSizes(2 * faults, faults, lies=False)


def test_three_robots_with_one_byzantine_robot_lose_liveness(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """With the size check disabled, three robots with one silent liar wait forever."""
    monkeypatch.setattr(quorum, 'quorum_problem', lambda robots, faults, lies: '')
    plan = next(
        plan
        for plan in map(draw, range(1, SEEDS))
        if plan.lies and plan.robots == 4 and plan.style == 'random'
    )
    plan = replace(plan, robots=3, liars={1: 'silent'}, restarts=0)
    with pytest.raises(InvariantBroken, match='totality: robots .0, 2. wait in epoch 1'):
        AdversaryRun(1, plan, AgreementTrace()).run()


@pytest.mark.slow
def test_adversary_run_is_deterministic_across_processes() -> None:
    """A seed gives the same digest in processes with different string hashing."""
    program = (
        'from swarm_consensus.simulation.adversary.arena import run_seed\n'
        f'for seed in {EQUAL}:\n'
        '    print(run_seed(seed)[0].digest)\n'
    )
    root = Path(__file__).resolve().parents[4]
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
    here = [fought(seed)[0] for seed in EQUAL]
    found.add(''.join(f'{report.digest}\n' for report in here if report is not None))
    assert len(found) == 1, found
    assert len(set(found.pop().split())) == len(EQUAL), 'every seed is another run'
