"""
Computes the graph of a floor.

Every choice compares integers and breaks ties by position, so all processors get the same graph.
A change of the result needs a new `cache.VERSION`.
"""

from __future__ import annotations

import heapq
from itertools import pairwise
import math

import numpy as np
from scipy.spatial import KDTree

from swarm_consensus.features.site.graph.clearance import FINE, ClearanceField, Ints, Territories
from swarm_consensus.features.site.graph.grid import FloorGrid, Mask
from swarm_consensus.features.site.graph.placement import CentreLines, place_waypoints
from swarm_consensus.features.site.graph.waypoints import (
    BY_WALL,
    CORRIDOR,
    MICROMETRES,
    OPEN,
    PASSAGE,
    WaypointGraph,
)

# The length of the edge to each neighbour, by node.
_Links = dict[int, dict[int, int]]
# Neighbouring waypoints get a link of their own if the graph is this much longer than the floor.
_DETOUR_PERCENT = 170


def build_graph(floor: FloorGrid, radius: float, margin: float) -> WaypointGraph:
    """
    Return a graph that covers all floor where a disc of the radius fits.

    :raises ValueError: the floor is too large, or the robot fits nowhere.
    """
    field = ClearanceField(floor, radius, margin)
    lines = CentreLines(field)
    nodes = place_waypoints(field, lines)
    if not len(nodes):
        raise ValueError(f'a robot with a radius of {radius:g} m fits nowhere on the map')
    links = _straight_links(field, nodes)
    _add_bends(field, nodes, links)
    nodes = np.array(sorted(links), np.int64)
    pairs = np.array([(a, b) for a in sorted(links) for b in sorted(links[a])], np.int64)
    return WaypointGraph(
        np.rint(field.metres(nodes) * MICROMETRES).astype(np.int64),
        np.searchsorted(nodes, pairs.reshape(-1, 2)).astype(np.int64),
        classify(field, lines, nodes),
        floor.origin,
        round((2 * radius + margin) * MICROMETRES) / MICROMETRES,
    )


def classify(field: ClearanceField, lines: CentreLines, nodes: Ints) -> Ints:
    """Return the kind of a waypoint at each node."""

    def near(line: Ints, reach: int) -> Mask:
        # Half a node more keeps the comparison away from rounding errors.
        tree = KDTree(field.xy(line))
        return np.asarray(tree.query(field.xy(nodes), distance_upper_bound=reach + 0.5)[0] < np.inf)

    by_wall = field.values[nodes] < field.lane + FINE * field.spacing // 2
    kinds = np.where(near(lines.nodes, 3 * field.spacing // 2), CORRIDOR, BY_WALL).astype(np.int64)
    kinds[~by_wall] = OPEN
    kinds[near(lines.nodes[lines.single_lane], field.spacing)] = PASSAGE
    return kinds


def _length(field: ClearanceField, a: int, b: int) -> int:
    dx, dy = a % field.width - b % field.width, a // field.width - b // field.width
    return math.isqrt((dx * dx + dy * dy) * FINE * FINE)


def _straight_links(field: ClearanceField, nodes: Ints) -> _Links:
    """Link near waypoints, unless the line is close to a wall or passes another waypoint."""
    pairs = KDTree(field.xy(nodes)).query_pairs(2 * field.spacing + 0.5, output_type='ndarray')
    a, b = nodes[pairs.T]
    needed = np.minimum(np.minimum(field.values[a], field.values[b]), field.lane).astype(np.int64)
    clear = field.along(a, b) >= np.maximum(needed - FINE, field.radius)
    links: _Links = {node: {} for node in nodes.tolist()}
    for start, end in zip(a[clear].tolist(), b[clear].tolist(), strict=True):
        links[start][end] = links[end][start] = _length(field, start, end)
    return {
        start: {
            end: length
            for end, length in ends.items()
            if not any(
                # The angle at the third waypoint is clearly obtuse.
                11 * (ends[third] ** 2 + links[end][third] ** 2) < 10 * length**2
                for third in ends.keys() & links[end].keys()
            )
        }
        for start, ends in links.items()
    }


def _add_bends(field: ClearanceField, nodes: Ints, links: _Links) -> None:
    """Connect adjacent waypoints whose path in the graph is a detour, adding bends as needed."""
    owners = np.zeros(len(field.values), np.int32)
    owners[nodes] = np.arange(1, len(nodes) + 1)
    territories = Territories(field, owners, (field.lane, field.radius))
    sources, missing = [0, *nodes.tolist()], []
    for first, second, a, b in territories.crossings(2**15):
        start, end = sources[first], sources[second]
        if end not in links[start]:
            missing.append((_length(field, start, end), start, end, a, b))
    for direct, start, end, a, b in sorted(missing):
        if _within(links, start, end, direct * _DETOUR_PERCENT // 100):
            continue
        bends = _straighten(field, territories.trail(a, b))
        legs = [(a, b, _length(field, a, b)) for a, b in pairwise(bends)]
        if not _within(links, start, end, sum(leg[2] for leg in legs) * _DETOUR_PERCENT // 100):
            for a, b, length in legs:
                links.setdefault(a, {})[b] = links.setdefault(b, {})[a] = length


def _straighten(field: ClearanceField, trail: Ints) -> list[int]:
    """Simplify a trail to a few nodes, such that the robot fits on the lines between them."""
    needed = max(min(int(field.values[trail].min()), field.lane) - FINE, field.radius)
    bends = [int(trail[0])]
    # A bend excludes its neighbours, which is worse than a line that is close to a wall.
    if field.along(trail[:1], trail[-1:])[0] >= field.radius:
        return [*bends, int(trail[-1])]
    while len(trail) > 1:
        clear = field.along(np.full(len(trail), trail[0]), trail) >= needed
        trail = trail[np.flatnonzero(clear)[-1] :]
        bends.append(int(trail[0]))
    return bends


def _within(links: _Links, start: int, end: int, limit: int) -> bool:
    """Return whether the graph has a path that is no longer than `limit`."""
    queue, seen = [(0, start)], set()
    while queue:
        distance, node = heapq.heappop(queue)
        if node not in seen:
            seen.add(node)
            for other, length in links[node].items():
                if distance + length <= limit:
                    if other == end:
                        return True
                    heapq.heappush(queue, (distance + length, other))
    return False
