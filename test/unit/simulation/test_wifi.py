"""Tests of the statistics of the radio like Wi-Fi, and of roaming gaps."""

from __future__ import annotations

from itertools import groupby
from random import Random
from statistics import mean

import pytest

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.simulation.network import Faults, Network


def losses(loss: float, period_ns: int, count: int) -> list[bool]:
    network = Network(Random(1), Faults(loss=loss, wifi=True))
    return [not network.passes('a', 'b', (100,), n * period_ns) for n in range(count)]


@pytest.mark.parametrize('period_ms', [10, 1_000])
@pytest.mark.parametrize('loss', [0, 0.1, 0.3, 1])
def test_mean_loss_is_independent_of_packet_rate(loss: float, period_ms: int) -> None:
    assert mean(losses(loss, period_ms * MILLISECOND, 20_000)) == pytest.approx(loss, rel=0.1)


@pytest.mark.slow
@pytest.mark.parametrize('period_ms', [1, 2])
def test_burst_duration_is_independent_of_packet_rate(period_ms: int) -> None:
    runs = groupby(losses(0.1, period_ms * MILLISECOND, 100_000))
    assert 18 < period_ms * mean(len(list(run)) for lost, run in runs if lost) < 24


def test_back_to_back_copies_share_loss_and_delay() -> None:
    network = Network(Random(1), Faults(loss=0.3, wifi=True))

    def fate(now_ns: int) -> object:
        return network.passes('a', 'b', (100,), now_ns) and network.delays('a', 'b', now_ns)

    assert mean(fate(n * SECOND) == fate(n * SECOND + 50_000) for n in range(2_000)) > 0.99


@pytest.mark.slow
def test_delay_has_the_published_percentiles() -> None:
    network = Network(Random(1), Faults(wifi=True))
    ms = sorted(network.delays('a', 'b', n * SECOND)[0] / MILLISECOND for n in range(40_000))
    found = [ms[at] for at in (0, 20_000, 36_000, 39_600, -1)]
    assert found == pytest.approx([1, 3, 20, 250, 1_000], rel=0.1)


def test_roaming_robot_neither_sends_nor_receives() -> None:
    network = Network(Random(1), Faults())
    network.roam('a', 10, 20)
    for sender, receiver, lost in (('a', 'b', [10, 19]), ('b', 'a', [10, 19]), ('b', 'c', [])):
        assert [t for t in (9, 10, 19, 20) if not network.passes(sender, receiver, (1,), t)] == lost


def test_independent_loss_draws_no_numbers_for_wifi() -> None:
    random, twin = Random(1), Random(1)
    network = Network(random, Faults(loss=0.5))
    network.passes('a', 'b', (100,), 0)
    network.delays('a', 'b', 0)
    twin.random(), twin.random(), twin.randint(MILLISECOND // 4, MILLISECOND)
    assert random.getstate() == twin.getstate()
