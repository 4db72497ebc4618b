"""
Selection of a few averaging partners that keep the graph connected.

Each edge has a random weight known to both ends. The heaviest edge of each triangle is dropped (the
relative neighbourhood graph of Toussaint, 1980, with random weights as distances). The minimum
spanning tree contains no such edge, so connectivity is preserved. In a complete graph of n robots,
each keeps about 0.9 sqrt(n) random edges; in a grid, which has no triangles, it keeps all. If a
robot can serve more partners per round, it also keeps its lightest remaining edges, which speeds up
convergence.
"""

from __future__ import annotations

from swarm_consensus.core.fusion.protocol.neighbours import Neighbours

_MASK = 2**64 - 1


def edge_weight(first: int, second: int) -> int:
    """Return the symmetric weight of the edge between two robot indexes (splitmix64)."""
    low, high = (first, second) if first < second else (second, first)
    mixed = (low << 32 | high) * 0x9E3779B97F4A7C15 & _MASK
    mixed = (mixed ^ mixed >> 30) * 0xBF58476D1CE4E5B9 & _MASK
    mixed = (mixed ^ mixed >> 27) * 0x94D049BB133111EB & _MASK
    return mixed ^ mixed >> 31


def partners(neighbours: Neighbours, served: int) -> tuple[str, ...]:
    """
    Return the sorted neighbours to average with.

    :param served: number of partners that a robot serves per round.
    """
    me = neighbours.places[neighbours.robot]
    hears = neighbours.hears()
    mutual = [place for place, mask in hears.items() if mask >> me & 1]
    mutual.sort(key=lambda place: edge_weight(me, place))
    kept: list[int] = []
    others: list[int] = []
    lighter = 0
    for place in mutual:
        closed = _closed(me, place, lighter & hears[place], hears)
        (others if closed else kept).append(place)
        lighter |= 1 << place
    kept += others[: max(0, served - len(kept))]
    return tuple(sorted(neighbours.robots[place] for place in kept))


def _closed(me: int, place: int, common: int, hears: dict[int, int]) -> bool:
    """
    Return whether (me, place) is the heaviest edge of some triangle.

    :param common: robots that `place` hears and that have a lighter edge to `me`.
    """
    weight = edge_weight(me, place)
    while common:
        lowest = common & -common
        common ^= lowest
        third = lowest.bit_length() - 1
        if hears[third] >> place & 1 and edge_weight(third, place) < weight:
            return True
    return False
