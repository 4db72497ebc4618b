"""Grows regions over the floor until they meet, to find the widest way between neighbours."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.features.fleet.site.graph.clearance import (
    CLEARANCE_UNLIMITED,
    FINE,
    ClearanceField,
    Ints,
)

# The columns and rows to the neighbours of a node. Their order decides ties, and so the graph.
_DIRECTIONS = ((1, 0), (0, 1), (-1, 0), (0, -1), (1, 1), (-1, 1), (-1, -1), (1, -1))
# The direction of a node that no region grew into, such as a source.
_NO_DIRECTION = -1
# Borders are searched in blocks of this many nodes, which bounds the memory.
_BLOCK_NODES = 2**19


class Crossing(NamedTuple):
    """Two adjacent nodes of different regions. The first region has the lower number."""

    first_region: int
    second_region: int
    first_node: int
    second_node: int


class Territories:
    """
    Regions that grow from their sources around the walls until they meet.

    :param owners: for each node the number of its region, or 0; it is changed in place.
    :param levels: falling clearances. The regions fill all floor of one before they use the next.
    """

    def __init__(
        self, field: ClearanceField, owners: NDArray[np.int32], levels: Iterable[int]
    ) -> None:
        self._field = field
        self._owners = owners
        self._offsets = [rows * field.width + columns for columns, rows in _DIRECTIONS]
        # For each node, the index of the direction in which its region grew into it.
        self._directions = np.full(len(owners), _NO_DIRECTION, np.int8)
        previous_level = CLEARANCE_UNLIMITED
        for level in levels:
            self._grow(level, previous_level)
            previous_level = level

    def crossings(self, enough: int) -> list[Crossing]:
        """
        Return for each two regions that meet the crossing with the most clearance.

        :param enough: all clearances from this one on count as equal.
        """
        owners = self._owners
        # Each two adjacent nodes are compared once, from the lower one.
        forward = [offset for offset in self._offsets if offset > 0]
        candidates = []
        for start in range(0, len(owners), _BLOCK_NODES):
            for offset in forward:
                there = owners[start + offset : start + offset + _BLOCK_NODES]
                here = owners[start : start + len(there)]
                lower = np.flatnonzero((here != there) & (here > 0) & (there > 0)) + start
                upper = lower + offset
                by_region = np.where(owners[lower] < owners[upper], [lower, upper], [upper, lower])
                candidates.append(self._widest(by_region, enough))
        widest = self._widest(np.concatenate(candidates, axis=1), enough)
        return [
            Crossing(int(owners[first]), int(owners[second]), first, second)
            for first, second in widest.T.tolist()
        ]

    def trail(self, crossing: Crossing) -> Ints:
        """Return the nodes from the source of the first region over a crossing to the other's."""
        to_first = self._way_to_source(crossing.first_node)
        to_second = self._way_to_source(crossing.second_node)
        return np.array(to_first[::-1] + to_second, np.int64)

    def _grow(self, level: int, previous_level: int) -> None:
        """Grow all regions, breadth first, into the vacant nodes with at least this clearance."""
        owners = self._owners
        clearances = self._field.values
        # Only nodes near the previous level can have a vacant neighbour.
        front = np.flatnonzero((owners > 0) & (clearances < previous_level + 2 * FINE))
        vacant = (owners == 0) & (clearances >= level)
        while len(front):
            reached = []
            for direction, offset in enumerate(self._offsets):
                sources = front[vacant[front + offset]]
                nodes = sources + offset
                owners[nodes] = owners[sources]
                self._directions[nodes] = direction
                vacant[nodes] = False
                reached.append(nodes)
            front = np.concatenate(reached)

    def _widest(self, crossings: Ints, enough: int) -> Ints:
        """Keep one crossing for each two regions. Each column has a first and a second node."""
        first_nodes, second_nodes = crossings
        clearances = self._field.values
        narrower = np.minimum(clearances[first_nodes], clearances[second_nodes])
        room = np.minimum(narrower, enough).astype(np.int64)
        first_regions = self._owners[first_nodes]
        second_regions = self._owners[second_nodes]
        # `lexsort` sorts by its last key first: by the regions, then widest first, then by node.
        order = np.lexsort((first_nodes, -room, second_regions, first_regions))
        first_changes = np.diff(first_regions[order], prepend=0) != 0
        second_changes = np.diff(second_regions[order], prepend=0) != 0
        return crossings[:, order[first_changes | second_changes]]

    def _way_to_source(self, node: int) -> list[int]:
        way = [node]
        while (direction := self._directions[way[-1]]) != _NO_DIRECTION:
            way.append(way[-1] - self._offsets[direction])
        return way
