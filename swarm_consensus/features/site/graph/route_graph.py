"""Reads a graph of Nav2's route server, in GeoJSON."""

from __future__ import annotations

from itertools import pairwise
import math
from typing import Any

import msgspec
import numpy as np

from swarm_consensus.core.geometry.types import Point
from swarm_consensus.features.site.graph.build import classify
from swarm_consensus.features.site.graph.clearance import ClearanceField
from swarm_consensus.features.site.graph.grid import FloorGrid
from swarm_consensus.features.site.graph.placement import CentreLines
from swarm_consensus.features.site.graph.waypoints import MICROMETRES, WaypointGraph


class _Geometry(msgspec.Struct):
    type: str
    coordinates: list[Any] = []


class _Properties(msgspec.Struct):
    id: int | None = None
    startid: int | None = None
    endid: int | None = None


class _Feature(msgspec.Struct):
    properties: _Properties
    geometry: _Geometry


class _Collection(msgspec.Struct):
    features: list[_Feature]


def parse_route_graph(text: bytes, floor: FloorGrid, radius: float, margin: float) -> WaypointGraph:
    """
    Return a route graph, with waypoints along its edges. As in Nav2, each edge is one-way.

    Edges on which the robot would touch a wall or a keepout zone are left out.

    :raises ValueError: the graph is invalid, or does not belong to this floor.
    """
    field = ClearanceField(floor, radius, margin)
    spacing = round((2 * radius + margin) * MICROMETRES)
    numbers: dict[tuple[int, int], int] = {}
    edges = set()
    blocked = set(blocked_edges(text, floor, radius))
    for a, b in (line for line in _lines(text, floor) if line not in blocked):
        ax, ay, bx, by = (round(each * MICROMETRES) for each in (*a, *b))
        count = max(1, math.isqrt((bx - ax) ** 2 + (by - ay) ** 2) // (spacing + 2))
        # Both directions of an edge get the same waypoints.
        chain = [
            ((ax * (count - n) + bx * n) // count, (ay * (count - n) + by * n) // count)
            for n in range(count + 1)
        ]
        edges |= set(pairwise(numbers.setdefault(each, len(numbers)) for each in chain))
    pairs = np.array(sorted(edge for edge in edges if edge[0] != edge[1]), np.int64)
    if not len(pairs):
        raise ValueError(f'it has no edge with room for a robot with a radius of {radius:g} m')
    nodes = field.nodes(
        np.array([floor.local((x / MICROMETRES, y / MICROMETRES)) for x, y in numbers])
    )
    kinds = classify(field, CentreLines(field), nodes)
    offsets = np.array(list(numbers), np.int64)
    return WaypointGraph(offsets, pairs, kinds, (0.0, 0.0, 0.0), spacing / MICROMETRES, given=True)


def blocked_edges(text: bytes, floor: FloorGrid, radius: float) -> list[tuple[Point, Point]]:
    """Return the ends of each edge of a route graph that has no room for the robot."""
    return [(a, b) for a, b in _lines(text, floor) if floor.clearance_along(a, b, radius) < radius]


def _lines(text: bytes, floor: FloorGrid) -> list[tuple[Point, Point]]:
    points: dict[int | None, Point] = {}
    edges = []
    try:
        for feature in msgspec.json.decode(text, type=_Collection).features:
            number = feature.properties.id
            if feature.geometry.type != 'Point':
                edges.append(feature.properties)
                continue
            if number is None or number in points:
                raise ValueError(f'each node needs an `id` of its own, but one has {number}')
            x, y = points[number] = msgspec.convert(feature.geometry.coordinates[:2], Point)
            if not floor.contains((x, y)):
                raise ValueError(f'node {number} at ({x:.2f}, {y:.2f}) is outside the map')
    except msgspec.DecodeError as error:
        raise ValueError(f'invalid GeoJSON: {error}') from None
    for edge in edges:
        for key, number in (('startid', edge.startid), ('endid', edge.endid)):
            if number not in points:
                raise ValueError(f'the `{key}` of edge {edge.id} is {number}, which is not a node')
    return [(points[edge.startid], points[edge.endid]) for edge in edges]
