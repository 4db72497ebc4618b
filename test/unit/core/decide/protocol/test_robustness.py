"""Graph robustness matches its definition and is never overestimated."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import product
from random import Random

import pytest
from swarm_testing.seeds import seeds
from swarm_testing.simulations.fusion.graphs import Graph, arbitrary, full, ring

from swarm_consensus.core.decide.protocol import robustness
from swarm_consensus.core.decide.protocol.robustness import EXACT_MAX, is_robust


def masks(graph: Graph) -> list[int]:
    """Convert a graph of neighbour sets to bit masks."""
    return [sum(1 << other for other in near) for near in graph]


def slow(hears: Sequence[int], r: int) -> bool:
    """Evaluate the definition by brute force over all pairs of sets."""
    robots = len(hears)

    def reachable(inside: int) -> bool:
        return any(
            inside >> place & 1 and (hears[place] & ~inside).bit_count() >= r
            for place in range(robots)
        )

    for first in range(1, 1 << robots):
        rest = ~first & ((1 << robots) - 1)
        second = rest
        while second:
            if not reachable(first) and not reachable(second):
                return False
            second = (second - 1) & rest
    return True


def all_digraphs(robots: int) -> Iterator[list[int]]:
    """Yield every digraph with the given number of robots."""
    pairs = [(a, b) for a in range(robots) for b in range(robots) if a != b]
    for chosen in product((False, True), repeat=len(pairs)):
        hears = [0] * robots
        for (a, b), there in zip(pairs, chosen, strict=True):
            hears[a] |= there << b
        yield hears


@pytest.mark.slow
@pytest.mark.parametrize('robots', [2, 3, 4])
def test_is_robust_matches_definition_on_all_small_graphs(robots: int) -> None:
    """`is_robust` matches the definition on all digraphs of up to four robots."""
    for hears in all_digraphs(robots):
        for r in range(1, robots):
            expected = r <= -(-robots // 2) and slow(hears, r)
            assert is_robust(hears, r) == expected, (hears, r)


@seeds(60)
def test_is_robust_matches_definition_on_random_graphs(seed: int) -> None:
    """`is_robust` matches the definition on sparse and dense digraphs of up to nine robots."""
    random = Random(seed)
    robots = random.randint(4, 9)
    density = random.random()
    hears = [
        sum(1 << b for b in range(robots) if a != b and random.random() < density)
        for a in range(robots)
    ]
    for r in (1, 2, 3):
        expected = r <= -(-robots // 2) and slow(hears, r)
        assert is_robust(hears, r) == expected, (hears, r)


@seeds(200)
def test_sufficient_conditions_never_overestimate_robustness(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """No sufficient condition accepts a graph that is known not to be robust."""
    random = Random(seed)
    robots = random.randint(5, 14)
    density = random.uniform(0.3, 1.0)
    hears = [
        sum(1 << b for b in range(robots) if a != b and random.random() < density)
        for a in range(robots)
    ]
    if seed % 2:
        # Make the links symmetric, which is the usual case.
        hears = [
            sum(1 << b for b in range(robots) if hears[min(a, b)] >> max(a, b) & 1 and a != b)
            for a in range(robots)
        ]
    for r in (1, 2, 3, 5):
        truth = is_robust(hears, r)
        for way in (robustness._by_degree, robustness._by_growth, robustness._by_spectrum):
            if r <= -(-robots // 2):
                assert truth or not way(hears, r), (way.__name__, hears, r)
        monkeypatch.setattr(robustness, 'EXACT_MAX', 0)
        assert truth or not is_robust(hears, r), (hears, r)
        monkeypatch.setattr(robustness, 'EXACT_MAX', EXACT_MAX)


def test_robustness_of_full_graph_and_ring() -> None:
    """A full graph's robustness is half its robots, and a ring without chords has 1."""
    for robots in range(2, 13):
        best = -(-robots // 2)
        assert is_robust(masks(full(robots, Random(1))), best)
        assert not is_robust(masks(full(robots, Random(1))), best + 1)
    for robots in (5, 8, 12):
        assert is_robust(masks(ring(robots, Random(1))), 1)
        assert not is_robust(masks(ring(robots, Random(1))), 2)


def test_weakly_linked_clusters_are_not_2_robust() -> None:
    """High degrees do not help if only one robot per group hears the other group."""
    half = full(8, Random(1))
    graph: Graph = [set(near) for near in half] + [{each + 8 for each in near} for near in half]
    graph[0].add(8)
    graph[8].add(0)
    assert is_robust(masks(graph), 1)
    assert not is_robust(masks(graph), 2)


def test_large_dense_graphs_are_robust_and_sparse_ones_are_not() -> None:
    """Large dense graphs are recognised as robust, and sparse ones are not."""
    assert is_robust(masks(full(300, Random(1))), 51)
    dense = geometric_in_reach(200, 0.35)
    assert is_robust(masks(dense), 3)
    assert not is_robust(masks(ring(100, Random(1))), 3)
    assert not is_robust(masks(arbitrary(60, Random(3))), 9)


def geometric_in_reach(robots: int, reach: float) -> Graph:
    """Return a graph of robots placed randomly in a square, linked within `reach`."""
    random = Random(5)
    places = [(random.random(), random.random()) for _ in range(robots)]
    return [
        {
            b
            for b in range(robots)
            if a != b
            and (places[a][0] - places[b][0]) ** 2 + (places[a][1] - places[b][1]) ** 2 < reach**2
        }
        for a in range(robots)
    ]


def test_graph_with_robot_without_inbound_links_is_not_2_robust() -> None:
    """A graph is not 2-robust if one robot hears no other, even though they all hear it."""
    hears = masks(full(8, Random(1)))
    hears[3] = 0
    assert not is_robust(hears, 2)
