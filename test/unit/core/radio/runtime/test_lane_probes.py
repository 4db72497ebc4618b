"""Extra probes keep the log moving on a lossy link, and spare slow links and byte budgets."""

from __future__ import annotations

from dataclasses import replace
from random import Random

import pytest
from swarm_testing.seeds import rest_in_soak
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.radio.pieces import OutgoingLane
from swarm_consensus.features.keyvalue.messages import KeyValueResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put


def run(seed, loss, size=100, bits_per_second=0, delay_ms=1, **changes):
    """Return how many of 20 writes succeed within 1 s, and the bytes that were sent."""
    swarm = VirtualSwarm(3, seed, loss_repair=False, **changes)
    leader, network = swarm.elect(), swarm.world.network
    swarm.run(2)
    network.bits_per_second = bits_per_second
    delays = {'delay_min_ns': delay_ms * MILLISECOND // 2, 'delay_max_ns': delay_ms * MILLISECOND}
    network.faults = replace(network.faults, loss=loss, **delays)
    swarm.run(4)
    before, keys = network.bytes, []
    for number in range(20):
        put = Put(f'key{number}', Random(number).randbytes(size))
        keys.append(swarm.change(leader, put, timeout=1.0))
        swarm.run(0.5)
    swarm.run(1)
    done = sum(swarm.response(key, KeyValueResponse).status is Status.DECIDED for key in keys)
    return done, network.bytes - before


def totals(runs=2, **settings):
    results = [run(seed, **settings) for seed in range(runs)]
    return [sum(each) for each in zip(*results, strict=True)]


def without_and_with_probes(monkeypatch, **settings):
    with_probes = totals(**settings)
    monkeypatch.setattr(OutgoingLane, 'on_peer_heard', lambda *_: None)
    return totals(**settings), with_probes


@pytest.mark.slow
@pytest.mark.soak
def test_probes_raise_write_throughput_at_50_percent_loss(monkeypatch):
    # In about one of ten runs, most writes fail with probes too.
    (before, _), (after, _) = without_and_with_probes(monkeypatch, runs=12, loss=0.5)
    assert after >= max(1.3 * before, 144)


@pytest.mark.slow
@pytest.mark.parametrize(
    'settings',
    rest_in_soak(
        [
            {'loss': 0.0, 'size': 2_000, 'bits_per_second': 250_000},
            {'loss': 0.3, 'size': 1_000, 'bytes_per_second': 10_000},
            {'loss': 0.2, 'size': 2_000, 'bits_per_second': 400_000},
            {'loss': 0.2, 'size': 2_000, 'delay_ms': 100},
            {'loss': 0.3, 'size': 1_000, 'radio_bytes_per_second': 20_000},
        ],
        kept=2,
    ),
    ids=['slow', 'budget', 'slow and lossy', 'far', 'radio budget'],
)
def test_probes_do_not_degrade_slow_or_budgeted_links(monkeypatch, settings):
    (done_before, bytes_before), (done, sent) = without_and_with_probes(monkeypatch, **settings)
    assert done >= 0.95 * done_before > 0
    assert sent <= 1.1 * bytes_before
