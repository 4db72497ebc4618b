"""Averaging partners are few, symmetric, and keep the graph connected."""

from __future__ import annotations

from random import Random

import pytest
from swarm_testing.seeds import seeds
from swarm_testing.simulations.fusion.graphs import (
    Graph,
    arbitrary,
    connected,
    full,
    geometric,
    grid,
    ring,
)

from swarm_consensus.core.decide.protocol.messages import Hello
from swarm_consensus.core.decide.protocol.neighbours import Neighbours
from swarm_consensus.core.decide.protocol.partners import partners


def chosen(graph: Graph, served: int = 0) -> Graph:
    """Return the partners that each robot chooses, given its neighbours' neighbours."""
    names = [f'r{n:03}' for n in range(len(graph))]
    links: Graph = []
    for robot, near in enumerate(graph):
        known = Neighbours(names[robot], names, 1, 1)
        for other in sorted(near):
            mask = sum(1 << each for each in graph[other])
            hello = Hello(known.roster, 1, 1, mask.to_bytes(len(graph) // 8 + 1, 'little'))
            known.on_hello(names[other], hello, 0)
        links.append({names.index(name) for name in partners(known, served)})
    return links


@seeds(100)
def test_spanner_is_connected_and_symmetric(seed: int) -> None:
    """Even the minimal set of partners is connected and symmetric."""
    random = Random(seed)
    robots = random.randint(2, 30)
    graph = random.choice([arbitrary, full, geometric, grid, ring])(robots, random)
    links = chosen(graph)
    assert connected(links)
    for robot, others in enumerate(links):
        assert others <= graph[robot]
        assert all(robot in links[other] for other in others)


@pytest.mark.slow
def test_spanner_keeps_only_link_between_two_clusters() -> None:
    """The only link between two groups is chosen despite many alternatives."""
    for seed in range(30):
        half = full(20, Random(seed))
        graph: Graph = [set(near) for near in half] + [{e + 20 for e in near} for near in half]
        bridge = Random(seed).randrange(20)
        graph[bridge].add(39)
        graph[39].add(bridge)
        assert 39 in chosen(graph)[bridge]


@pytest.mark.slow
def test_partner_count_in_full_mesh_is_within_bounds() -> None:
    """A robot has about 0.9 sqrt(n) partners, and at least as many as it can serve at a time."""
    graph = full(100, Random(1))
    few = [len(others) for others in chosen(graph)]
    assert 6.0 < sum(few) / 100 < 13.0
    served = [len(others) for others in chosen(graph, 8)]
    assert min(served) == 8


def test_one_way_links_are_not_chosen_as_partners() -> None:
    """Mass sent over a one-way link would never return."""
    graph: Graph = [{1, 2}, {0}, set()]
    assert chosen(graph, 8) == [{1}, {0}, set()]
