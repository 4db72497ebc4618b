"""
Computes the graph of a floor.

Every choice compares integers and breaks ties by position, so all processors get the same graph.
A change of the result needs a new `cache.VERSION`.
"""

from __future__ import annotations

import heapq
from itertools import pairwise
from typing import NamedTuple

import numpy as np
from scipy.spatial import KDTree

from swarm_consensus.features.fleet.site.graph.clearance import (
    CLEARANCE_UNLIMITED,
    FINE,
    ClearanceField,
    Ints,
)
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid, Mask
from swarm_consensus.features.fleet.site.graph.placement import CentreLines, place_waypoints
from swarm_consensus.features.fleet.site.graph.territories import Crossing, Territories
from swarm_consensus.features.fleet.site.graph.waypoints import (
    BY_WALL,
    CORRIDOR,
    OPEN,
    PASSAGE,
    UM_PER_M,
    WaypointGraph,
    to_um,
)

# The length in fine units of the edge to each neighbour, by node.
_Links = dict[int, dict[int, int]]
# Neighbouring waypoints get a link of their own if the graph is this much longer than the floor.
_DETOUR_PERCENT = 170
# A link is dropped if its square exceeds those of two other sides of a triangle by this much.
_OBTUSE_PERCENT = 110
# Adding half a node to a distance keeps comparisons away from rounding errors.
_HALF_NODE = 0.5


class _MissingLink(NamedTuple):
    """Two waypoints whose territories meet, but which have no link. They sort shortest first."""

    length: int
    start: int
    end: int
    crossing: Crossing


def build_graph(floor: FloorGrid, radius_m: float, margin_m: float) -> WaypointGraph:
    """
    Return a graph that covers all floor where a disc of the radius fits.

    :raises ValueError: the floor is too large, or the robot fits nowhere.
    """
    field = ClearanceField(floor, radius_m, margin_m)
    lines = CentreLines(field)
    placed = place_waypoints(field, lines)
    if not len(placed):
        raise ValueError(f'a robot with a radius of {radius_m:g} m fits nowhere on the map')
    links = _without_long_sides(_straight_links(field, placed))
    _add_bends(field, placed, links)
    nodes = np.array(sorted(links), np.int64)
    edges = [(start, end) for start in sorted(links) for end in sorted(links[start])]
    return WaypointGraph(
        offsets=np.rint(field.metres(nodes) * UM_PER_M).astype(np.int64),
        edges=np.searchsorted(nodes, np.array(edges, np.int64).reshape(-1, 2)).astype(np.int64),
        kinds=classify(field, lines, nodes),
        origin=floor.origin,
        spacing=to_um(2 * radius_m + margin_m) / UM_PER_M,
    )


def classify(field: ClearanceField, lines: CentreLines, nodes: Ints) -> Ints:
    """Return the kind of a waypoint at each node."""

    def is_near(line: Ints, reach: int) -> Mask:
        tree = KDTree(field.xy(line))
        distances, _ = tree.query(field.xy(nodes), distance_upper_bound=reach + _HALF_NODE)
        return np.asarray(distances < np.inf)

    by_wall = field.values[nodes] < field.two_lanes
    # Each rule overrides those before it.
    kinds = np.full(len(nodes), OPEN, np.int64)
    kinds[by_wall] = BY_WALL
    kinds[by_wall & is_near(lines.nodes, 3 * field.spacing // 2)] = CORRIDOR
    kinds[is_near(lines.nodes[lines.single_lane], field.spacing)] = PASSAGE
    return kinds


def _connect(links: _Links, a: int, b: int, length: int) -> None:
    links.setdefault(a, {})[b] = length
    links.setdefault(b, {})[a] = length


def _straight_links(field: ClearanceField, nodes: Ints) -> _Links:
    """Link the waypoints within two spacings, unless the line comes too close to a wall."""
    reach = 2 * field.spacing + _HALF_NODE
    starts, ends = nodes[KDTree(field.xy(nodes)).query_pairs(reach, output_type='ndarray').T]
    # A line keeps the clearance of its ends, or that of a lane, to within one node.
    at_ends = np.minimum(field.values[starts], field.values[ends])
    wanted = np.minimum(at_ends, field.lane).astype(np.int64)
    is_clear = field.along(starts, ends) >= np.maximum(wanted - FINE, field.radius)
    links: _Links = {node: {} for node in nodes.tolist()}
    for start, end in zip(starts[is_clear].tolist(), ends[is_clear].tolist(), strict=True):
        _connect(links, start, end, field.distance(start, end))
    return links


def _without_long_sides(links: _Links) -> _Links:
    """Drop each link that passes a third waypoint, since the way over that one is as good."""
    return {
        start: {end: length for end, length in ends.items() if not _is_long_side(links, start, end)}
        for start, ends in links.items()
    }


def _is_long_side(links: _Links, start: int, end: int) -> bool:
    """Return whether a link is opposite to a clearly obtuse angle in a triangle of links."""
    from_start = links[start]
    from_end = links[end]
    square = from_start[end] ** 2
    return any(
        _OBTUSE_PERCENT * (from_start[third] ** 2 + from_end[third] ** 2) < 100 * square
        for third in from_start.keys() & from_end.keys()
    )


def _add_bends(field: ClearanceField, nodes: Ints, links: _Links) -> None:
    """Connect adjacent waypoints whose path in the graph is a detour, adding bends as needed."""
    # Each waypoint is the source of one region. Regions are numbered from 1.
    owners = np.zeros(len(field.values), np.int32)
    owners[nodes] = np.arange(1, len(nodes) + 1)
    territories = Territories(field, owners, levels=(field.lane, field.radius))
    source_of = dict(enumerate(nodes.tolist(), start=1))
    missing = []
    for crossing in territories.crossings(enough=CLEARANCE_UNLIMITED):
        start = source_of[crossing.first_region]
        end = source_of[crossing.second_region]
        if end not in links[start]:
            missing.append(_MissingLink(field.distance(start, end), start, end, crossing))
    for straight_length, start, end, crossing in sorted(missing):
        # The straight line is a lower bound of the way over the floor, and is cheaper to test.
        if _has_short_path(links, start, end, straight_length):
            continue
        legs = list(pairwise(_straighten(field, territories.trail(crossing))))
        if not _has_short_path(links, start, end, sum(field.distance(a, b) for a, b in legs)):
            for a, b in legs:
                _connect(links, a, b, field.distance(a, b))


def _straighten(field: ClearanceField, trail: Ints) -> list[int]:
    """Simplify a trail to a few nodes, such that the robot fits on the lines between them."""
    # A bend excludes its neighbours, which is worse than a line that is close to a wall.
    if field.along(trail[:1], trail[-1:]).item() >= field.radius:
        return [int(trail[0]), int(trail[-1])]
    wanted = min(int(field.values[trail].min()), field.lane)
    needed = max(wanted - FINE, field.radius)
    bends = [int(trail[0])]
    while len(trail) > 1:
        is_clear = field.along(np.full(len(trail), trail[0]), trail) >= needed
        farthest = np.flatnonzero(is_clear)[-1]
        trail = trail[farthest:]
        bends.append(int(trail[0]))
    return bends


def _has_short_path(links: _Links, start: int, end: int, floor_length: int) -> bool:
    """Return whether the graph has a path that is no detour against a way over the floor."""
    limit = floor_length * _DETOUR_PERCENT // 100
    queue = [(0, start)]
    expanded = set()
    while queue:
        distance, node = heapq.heappop(queue)
        if node in expanded:
            continue
        expanded.add(node)
        for neighbour, length in links[node].items():
            if distance + length > limit:
                continue
            if neighbour == end:
                return True
            heapq.heappush(queue, (distance + length, neighbour))
    return False
