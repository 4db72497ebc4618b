"""The suspicion timer follows the published formula exactly."""

from __future__ import annotations

import pytest

from swarm_consensus.core.members.protocol.config import SwimConfig
from swarm_consensus.core.members.protocol.member_table import Suspicion, timeout_ticks

SECOND = 1_000


def test_suspicion_timeout_follows_published_formula():
    suspicion = Suspicion('accuser', 0, wanted=3, shortest=2 * SECOND, longest=30 * SECOND)
    assert suspicion.due == 30 * SECOND
    assert suspicion.confirm('second')
    assert suspicion.due - 2 * SECOND == 14 * SECOND
    assert suspicion.confirm('third')
    assert suspicion.due - 3 * SECOND == 4_810
    assert suspicion.confirm('fourth')
    # A confirmation at four seconds makes the timer two seconds overdue.
    assert suspicion.due - 4 * SECOND == -2 * SECOND


def test_confirmations_count_only_from_other_robots_up_to_limit():
    suspicion = Suspicion('accuser', 500, wanted=2, shortest=100, longest=900)
    assert not suspicion.confirm('accuser')
    assert suspicion.confirm('second') and not suspicion.confirm('second')
    assert suspicion.confirm('third') and not suspicion.confirm('fourth')
    assert (suspicion.confirmations, suspicion.due) == (2, 600)


def test_timeout_is_minimal_if_no_confirmations_are_expected():
    assert timeout_ticks(0, 0, shortest=25, longest=30_000) == 25


@pytest.mark.parametrize('confirmations', range(8))
def test_suspicion_timeout_stays_within_bounds(confirmations):
    assert 40 <= timeout_ticks(confirmations, 3, shortest=40, longest=400) <= 400


def test_suspicion_timeout_and_confirmations_scale_with_swarm_size():
    config = SwimConfig('r', 1, probe_ticks=100, suspicion_multiplier=4, suspicion_stretch=6)
    assert config.suspicion_bounds(2) == (0, 400, 2400)
    assert config.suspicion_bounds(3) == (1, 400, 2400)
    assert config.suspicion_bounds(10) == (2, 400, 2400)
    assert config.suspicion_bounds(100) == (2, 800, 4800)
