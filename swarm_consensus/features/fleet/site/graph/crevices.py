"""
Keeps parking spots out of the crevices of a map.

The graph covers all floor on which a robot fits. A controller gets stuck where it only just does.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
import math
from typing import NamedTuple

import numpy as np
from scipy.sparse import csr_matrix
from scipy.sparse.csgraph import connected_components

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.features.fleet.site.graph.grid import Mask
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.features.fleet.site.graph.waypoints import PASSAGE, TIGHT

# No robot parks behind a passage with a smaller gap on each side, unless the floor there has a
# location, or this many waypoints.
_GAP_M = 0.08
_ROOM_WAYPOINTS = 8
# The junction of a driveway is searched along an edge in steps of about this length.
_STEP_M = 0.1


class _Junction(NamedTuple):
    """A point on the edge between two waypoints."""

    point: Point
    start: int
    end: int


def is_easily_reached(roadmap: Roadmap, locations: Sequence[Point]) -> Mask:
    """Return which waypoints are not in a crevice."""
    graph = roadmap.graph
    room_m = _room_m(roadmap)
    is_wide = np.ones(len(graph.edges), bool)
    for edge in np.flatnonzero((graph.kinds[graph.edges] >= PASSAGE).any(axis=1)).tolist():
        start, end = map(roadmap.point, graph.edges[edge])
        is_wide[edge] = roadmap.floor.clearance_along(start, end, room_m) >= room_m
    count = len(graph.kinds)
    matrix = csr_matrix((np.ones(is_wide.sum()), tuple(graph.edges[is_wide].T)), (count, count))
    _, pieces = connected_components(matrix, directed=False)
    sizes = np.bincount(pieces)
    is_used = sizes >= min(_ROOM_WAYPOINTS, int(sizes.max()))
    for point in locations:
        is_used[pieces[roadmap.entries(point)[:1]]] = True
    return np.asarray(is_used[pieces])


def with_straight_driveways(roadmap: Roadmap, locations: Sequence[Point]) -> Roadmap:
    """Give each niche whose only edge grazes a corner a junction in front of it instead."""
    graph = roadmap.graph
    if graph.is_route_graph:
        return roadmap
    is_easy = is_easily_reached(roadmap, locations) & (graph.kinds != TIGHT)
    edges = {(start, end) for start, end in graph.edges.tolist()}
    neighbours: dict[int, list[int]] = defaultdict(list)
    for start, end in sorted(edges):
        neighbours[start].append(end)
    added: list[tuple[int, int]] = []
    for niche in np.flatnonzero(~is_easy & (graph.kinds != TIGHT)).tolist():
        if len(neighbours[niche]) != 1 or not is_easy[outside := neighbours[niche][0]]:
            continue
        lanes = [(outside, each) for each in neighbours[outside] if is_easy[each]]
        if (junction := _best_junction(roadmap, niche, lanes)) is not None:
            number = len(graph.points) + len(added)
            added.append(graph.offset_of(junction.point))
            edges -= {(niche, outside), (outside, niche)}
            for each in (niche, junction.start, junction.end):
                edges |= {(number, each), (each, number)}
    if not added:
        return roadmap
    changed = replace(
        graph,
        offsets=np.concatenate((graph.offsets, added)),
        edges=np.array(sorted(edges), np.int64),
        kinds=np.append(graph.kinds, np.full(len(added), PASSAGE)),
    )
    return roadmap.with_graph(changed)


def _room_m(roadmap: Roadmap) -> float:
    """Return the least distance from the walls outside a crevice."""
    # With a small margin, even the lanes have less than the usual gap.
    in_lanes_m = roadmap.graph.spacing / 2 - roadmap.radius - roadmap.floor.resolution
    return roadmap.shape.half_width_m + min(_GAP_M, in_lanes_m)


def _best_junction(roadmap: Roadmap, niche: int, lanes: list[tuple[int, int]]) -> _Junction | None:
    """Return the point of some edges whose line to a niche has most room, if that is enough."""
    inside = roadmap.point(niche)
    least_m = _room_m(roadmap)
    if roadmap.floor.clearance(inside, least_m) < least_m:
        return None
    rooms_m = {
        junction: round(roadmap.floor.clearance_along(inside, junction.point, 2 * least_m), 6)
        for lane in lanes
        for junction in _junctions(roadmap, *lane)
        if roadmap.has_room_to_turn(junction.point)
    }
    wide = [junction for junction, room_m in rooms_m.items() if room_m >= least_m]
    return min(wide, key=lambda x: (-rooms_m[x], math.dist(inside, x.point)), default=None)


def _junctions(roadmap: Roadmap, start: int, end: int) -> Iterator[_Junction]:
    ends = roadmap.point(start), roadmap.point(end)
    count = round(math.dist(*ends) / _STEP_M) + 1
    for x_m, y_m in np.linspace(*ends, count)[1:-1].tolist():
        yield _Junction((round(x_m, 3), round(y_m, 3)), start, end)
