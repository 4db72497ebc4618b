"""Rounds and bytes that belief fusion needs to match a central result (reduced benchmark)."""

from __future__ import annotations

import pytest
from swarm_testing.seeds import rest_in_soak
from swarm_testing.simulations.fusion.experiment import CUT_ROUNDS, Case, average, relay
from swarm_testing.simulations.fusion.graphs import GRAPHS


@pytest.mark.slow
@pytest.mark.parametrize('graph', sorted(GRAPHS))
@pytest.mark.parametrize(
    ('loss', 'moving'),
    rest_in_soak([(0.3, False), (0.0, True), (0.0, False), (0.1, False)], kept=2),
)
def test_averaging_converges_to_the_centralized_result(
    graph: str, loss: float, moving: bool
) -> None:
    """Averaging converges within the graph's spectral bound, with a margin for faults."""
    found = average(Case(graph, 20, loss, moving, seed=3, rounds_max=3000))
    assert found.rounds is not None, (graph, loss, moving)
    # The next message recovers the mass of a lost one. The graph is cut in half of the rounds.
    allowed = found.theory / (1.0 - loss) * (3.0 if moving else 1.3) + 2 * CUT_ROUNDS
    assert found.rounds <= allowed, found


@pytest.mark.slow
@pytest.mark.parametrize('graph', sorted(GRAPHS))
@pytest.mark.parametrize(
    ('loss', 'moving'), [(0.0, False), (0.1, False), (0.3, False), (0.0, True)]
)
def test_relaying_delivers_every_item_to_every_robot(graph: str, loss: float, moving: bool) -> None:
    """Without faults, relaying takes about the graph diameter in rounds, plus random delays."""
    found = relay(Case(graph, 20, loss, moving, seed=3, rounds_max=1000))
    assert found.rounds is not None, (graph, loss, moving)
    if not loss and not moving:
        assert found.theory <= found.rounds <= 3 * found.theory + 2, found
    else:
        # The next hello messages reveal lost items.
        assert found.rounds <= 400, found


@pytest.mark.slow
def test_rounds_and_bytes_barely_grow_with_swarm_size_on_a_full_graph() -> None:
    """On a full graph, four times as many robots barely increase rounds and bytes."""
    small, large = (average(Case('full', robots, seed=1)) for robots in (40, 160))
    assert small.rounds is not None and large.rounds is not None
    assert large.rounds <= 1.5 * small.rounds
    assert large.bytes_s <= 1.15 * small.bytes_s


def test_on_a_ring_rounds_grow_with_the_square_of_the_robots() -> None:
    """As in diffusion, doubling the robots quadruples the rounds, times a log factor."""
    small, large = (average(Case('ring', robots, seed=1)) for robots in (10, 20))
    assert small.rounds is not None and large.rounds is not None
    assert 2.5 <= large.rounds / small.rounds <= 7.0
    assert 3.0 <= large.theory / small.theory <= 5.5


@pytest.mark.slow
def test_fusion_simulation_is_deterministic() -> None:
    """Two runs of one seed give identical results."""
    case = Case('geometric', 15, 0.2, seed=5)
    assert average(case) == average(case)
    assert relay(case) == relay(case)
