"""Chooses the neighbours with which a robot averages (averaging.py)."""

from __future__ import annotations

from swarm_consensus.core.decide.protocol.neighbours import Neighbours

# Rounds for which the neighbourhood must be stable before links are created, and the maximum wait
# for that.
SETTLED_ROUNDS = 3
UNSETTLED_ROUNDS_MAX = 12
_MASK = 2**64 - 1


class PartnerSelection:
    """The partners of one robot, chosen again once a changed neighbourhood is stable."""

    def __init__(self, neighbours: Neighbours, served: int) -> None:
        self._neighbours = neighbours
        self._served = served
        self._partners: tuple[str, ...] = ()
        # `Neighbours.changes` when the partners were chosen, and in the last round.
        self._chosen_version = -1
        self._last_version = -1
        self._quiet_rounds = 0
        self._unsettled_rounds = 0

    def select_for_round(self) -> tuple[str, ...]:
        """Return the partners; call this once in each round."""
        version = self._neighbours.changes
        self._quiet_rounds = self._quiet_rounds + 1 if version == self._last_version else 0
        self._last_version = version
        if self._chosen_version != version:
            self._unsettled_rounds += 1
            is_stable = self._quiet_rounds >= SETTLED_ROUNDS
            if is_stable or self._unsettled_rounds >= UNSETTLED_ROUNDS_MAX:
                self._partners = partners(self._neighbours, self._served)
                self._chosen_version = version
                self._unsettled_rounds = 0
        return self._partners


def partners(neighbours: Neighbours, served: int) -> tuple[str, ...]:
    """
    Return the sorted neighbours to average with.

    Each edge has a random weight known to both ends. The heaviest edge of each triangle is dropped
    (the relative neighbourhood graph of Toussaint, 1980, with random weights as distances). The
    minimum spanning tree contains no such edge, so connectivity is preserved. In a complete graph
    of n robots, each keeps about 0.9 sqrt(n) random edges; in a grid, which has no triangles, it
    keeps all. If a robot can serve more partners per round, it also keeps its lightest remaining
    edges, which speeds up convergence.

    :param served: number of partners that a robot serves per round.
    """
    me = neighbours.indexes[neighbours.robot]
    hears = neighbours.neighbour_masks()
    mutual = [place for place, mask in hears.items() if mask >> me & 1]
    mutual.sort(key=lambda place: edge_weight(me, place))
    kept: list[int] = []
    others: list[int] = []
    lighter = 0
    for place in mutual:
        closed = _is_heaviest_in_triangle(me, place, lighter & hears[place], hears)
        (others if closed else kept).append(place)
        lighter |= 1 << place
    kept += others[: max(0, served - len(kept))]
    return tuple(sorted(neighbours.robots[place] for place in kept))


def edge_weight(first: int, second: int) -> int:
    """Return the symmetric weight of the edge between two robot indexes (splitmix64)."""
    low, high = (first, second) if first < second else (second, first)
    mixed = (low << 32 | high) * 0x9E3779B97F4A7C15 & _MASK
    mixed = (mixed ^ mixed >> 30) * 0xBF58476D1CE4E5B9 & _MASK
    mixed = (mixed ^ mixed >> 27) * 0x94D049BB133111EB & _MASK
    return mixed ^ mixed >> 31


def _is_heaviest_in_triangle(me: int, place: int, common: int, hears: dict[int, int]) -> bool:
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
