"""The numpy model of averaging matches the protocol bit for bit."""

from __future__ import annotations

from random import Random

import numpy as np
from numpy.typing import NDArray
import pytest
from swarm_testing.simulations.fusion.averages import Averages
from swarm_testing.simulations.fusion.experiment import Case, average
from swarm_testing.simulations.fusion.flows import Flows
from swarm_testing.simulations.fusion.graphs import cut, full, grid, ring
from swarm_testing.simulations.fusion.radio import RadioFaults

from swarm_consensus.core.decide.protocol.averaging import sums_of
from swarm_consensus.core.decide.protocol.messages import Shares

SERVED = 8
WIDTH = 4


def settled(graph: str, robots: int, loss: float) -> Averages:
    """Return robots with established links and a fresh input each."""
    random = Random(robots)
    make = {'ring': ring, 'grid': grid, 'full': full}[graph]
    swarm = Averages(make(robots, random), WIDTH, 7, RadioFaults(loss=loss), shares_max=SERVED)
    for _ in range(60):
        swarm.step()
    for robot in range(robots):
        swarm.put(robot, np.array([random.gauss(0.0, 1.0) for _ in range(WIDTH)]))
    return swarm


def arriving(swarm: Averages, flows: Flows) -> NDArray[np.bool_]:
    """Return a mask of the flows whose messages arrive in the next round."""
    coming = {(r, s) for r, s, message in swarm.radio.arriving() if isinstance(message, Shares)}
    pairs = zip(flows.targets.tolist(), flows.sources.tolist(), strict=True)
    return np.array([pair in coming for pair in pairs])


@pytest.mark.parametrize(('graph', 'robots'), [('ring', 12), ('grid', 14), ('full', 6)])
@pytest.mark.parametrize('loss', [0.0, 0.3])
def test_flow_model_matches_protocol_in_every_round(graph: str, robots: int, loss: float) -> None:
    """After taking over mid-run, the model matches in every round, despite loss and a split."""
    swarm = settled(graph, robots, loss)
    for _ in range(5):
        swarm.step()
    flows = Flows(swarm, SERVED)
    whole = swarm.radio.graph
    for number in range(60):
        if number % 20 == 0:
            swarm.radio.graph = cut(whole, [robot < 4 for robot in range(robots)])
        if number % 20 == 8:
            swarm.radio.graph = whole
        swarm.step()
        flows.step(arriving(swarm, flows))
        for robot, protocol in enumerate(swarm.averages):
            assert (flows.mass[robot] == protocol.mass).all(), (number, robot)
    # Mass did flow, and every robot is close to the true sums.
    truth = swarm.truth(set(range(robots)))
    for row in flows.mass:
        sums = sums_of(row)
        assert sums is not None and np.abs(sums - truth).max() < 1.0


@pytest.mark.slow
def test_flow_model_takes_same_rounds_as_protocol_without_loss() -> None:
    """Without loss there is no randomness, so both take the same number of rounds."""
    real = average(Case('ring', 20, rounds_max=3000, real_max=3000))
    flowed = average(Case('ring', 20, rounds_max=3000, real_max=100))
    assert real.rounds is not None and real.rounds > 100
    assert real.rounds == flowed.rounds


@pytest.mark.slow
@pytest.mark.parametrize('moving', [False, True])
def test_flow_model_takes_similar_rounds_as_protocol_with_loss(moving: bool) -> None:
    """The round counts are only similar, because the runs draw different losses and splits."""
    weather = {'loss': 0.0 if moving else 0.3, 'moving': moving}
    real = average(Case('ring', 20, **weather, real_max=3000))  # type: ignore[arg-type]
    flowed = average(Case('ring', 20, **weather, real_max=60))  # type: ignore[arg-type]
    assert real.rounds is not None and flowed.rounds is not None
    assert 0.7 <= flowed.rounds / real.rounds <= 1.4


@pytest.mark.slow
def test_flow_model_rejects_unsettled_topology() -> None:
    """`Flows` rejects isolated robots, several roots, half-open links and too many partners."""
    random = Random(1)
    fresh = Averages(ring(6, random), WIDTH, 1, RadioFaults())
    with pytest.raises(ValueError, match='no partners'):
        Flows(fresh, SERVED)
    swarm = settled('ring', 6, 0.0)
    Flows(swarm, SERVED)
    next(iter(swarm.averages[3].links.values())).is_open = False
    with pytest.raises(ValueError, match='not open at both ends'):
        Flows(swarm, SERVED)
    with pytest.raises(ValueError, match='more than 4'):
        Flows(settled('full', 8, 0.0), 4)
    # On a long ring, the root's identity spreads by only one robot per round.
    young = Averages(ring(200, random), WIDTH, 1, RadioFaults(), shares_max=SERVED)
    for _ in range(40):
        young.step()
    with pytest.raises(ValueError, match='different roots'):
        Flows(young, SERVED)
