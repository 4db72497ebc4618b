"""
Removes from a graph the turns in which a footprint would touch a wall.

A waypoint without room for a full turn is *tight*. It is replaced by one copy for each edge that
arrives there, and a copy has only the edges to which the robot can turn from that heading. So every
path in the result can be driven, and no search needs to know about turns.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from typing import NamedTuple

import numpy as np
from scipy.sparse import csr_matrix
from scipy.sparse.csgraph import connected_components

from swarm_consensus.core.base.geometry.types import bearing
from swarm_consensus.features.fleet.site.graph.grid import Mask
from swarm_consensus.features.fleet.site.graph.outline import WALL_GAP_M, RobotOutline
from swarm_consensus.features.fleet.site.graph.roadmap import LATTICE_M, Roadmap
from swarm_consensus.features.fleet.site.graph.waypoints import TIGHT, WaypointGraph

_ANY = -1


class _Arrival(NamedTuple):
    """A node of the result. `origin` is the waypoint before a tight one, and otherwise _ANY."""

    waypoint: int
    origin: int


def with_possible_turns(roadmap: Roadmap) -> WaypointGraph:
    """
    Return the graph for a footprint, from one whose edges have room for its width.

    :raises ValueError: the robot can turn round on no waypoint.
    """
    graph = roadmap.graph
    outline = RobotOutline(roadmap.shape)
    points = [roadmap.point(each) for each in range(len(graph.points))]
    is_tight = [not roadmap.has_room_to_turn(point) for point in points]
    if all(is_tight):
        raise ValueError(f'a robot with {roadmap.shape} can turn round nowhere on the map')
    origins: dict[int, list[int]] = defaultdict(list)
    for start, end in graph.edges.tolist():
        origins[end].append(start)

    def may_turn(origin: int, at: int, target: int) -> bool:
        from_yaw = bearing(points[origin], points[at])
        to_yaw = bearing(points[at], points[target])
        gap_m = outline.turn_gap_m(roadmap.floor, points[at], from_yaw, to_yaw)
        return gap_m >= WALL_GAP_M - LATTICE_M

    numbers: dict[_Arrival, int] = {}
    for waypoint, tight in enumerate(is_tight):
        for origin in origins[waypoint] if tight else [_ANY]:
            numbers[_Arrival(waypoint, origin)] = len(numbers)
    edges = []
    for start, end in graph.edges.tolist():
        target = numbers[_Arrival(end, start if is_tight[end] else _ANY)]
        possible = [_ANY]
        if is_tight[start]:
            possible = [origin for origin in origins[start] if may_turn(origin, start, end)]
        edges += [(numbers[_Arrival(start, origin)], target) for origin in possible]

    waypoints = np.array([arrival.waypoint for arrival in numbers], np.int64)
    split = replace(
        graph,
        offsets=graph.offsets[waypoints],
        edges=np.array(sorted(edges), np.int64).reshape(-1, 2),
        kinds=np.where(is_tight, TIGHT, graph.kinds)[waypoints],
    )
    return _without_traps(split)


def _without_traps(graph: WaypointGraph) -> WaypointGraph:
    """Keep the edges after which the robot can get back, and can turn round somewhere."""
    count = len(graph.kinds)
    starts, ends = graph.edges.T
    matrix = csr_matrix((np.ones(len(starts)), (starts, ends)), shape=(count, count))
    _, regions = connected_components(matrix, connection='strong')
    two_way = replace(graph, edges=graph.edges[regions[starts] == regions[ends]])
    return _only(two_way, np.isin(regions, regions[graph.kinds != TIGHT]))


def _only(graph: WaypointGraph, keep: Mask) -> WaypointGraph:
    numbers = np.cumsum(keep, dtype=np.int64) - 1
    edges = graph.edges[keep[graph.edges].all(axis=1)]
    return replace(
        graph, offsets=graph.offsets[keep], edges=numbers[edges], kinds=graph.kinds[keep]
    )
