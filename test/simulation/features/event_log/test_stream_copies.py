"""
Replicated streams never lose, duplicate, reorder or skip an acknowledged record, and never assign
an offset twice, under any robot failure.

The seed determines the whole run.
"""

from __future__ import annotations

import pytest
from swarm_testing.seeds import seeds
from swarm_testing.simulations.event_log.catching_up import CatchingUp
from swarm_testing.simulations.event_log.storm import run_seed


@pytest.mark.slow
@seeds(2, soak=20, costly=True)
def test_acknowledged_records_survive_robot_losses(seed: int) -> None:
    report = run_seed(seed)
    assert report.records >= 2 * report.robots and report.losses > 0


@pytest.mark.slow
def test_stream_catch_up_uses_spare_bandwidth_and_does_not_delay_commits() -> None:
    report = CatchingUp(1, 100_000, 6).run()
    assert 0.8 < report.share < 1.0
    assert report.elections == 0
    for idle_ms, busy_ms in zip(report.idle_ms, report.busy_ms, strict=True):
        assert busy_ms < 2 * idle_ms


def test_elections_take_no_longer_while_a_robot_catches_up() -> None:
    idle_ms, busy_ms = CatchingUp(1, 100_000, 10).run_elections(3)
    assert 0 < busy_ms < 2 * idle_ms
