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
from swarm_consensus.features.site.graph.waypoints import MAP_ORIGIN, UM_PER_M, WaypointGraph, to_um

# x and y in whole micrometres.
_PointUm = tuple[int, int]
# Rounding must not bring two waypoints of an edge nearer than the spacing.
_ROUNDING_UM = 2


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


def parse_route_graph(
    text: bytes, floor: FloorGrid, radius_m: float, margin_m: float
) -> WaypointGraph:
    """
    Return a route graph, with waypoints along its edges. As in Nav2, each edge is one-way.

    Edges on which the robot would touch a wall or a keepout zone are left out.

    :raises ValueError: the graph is invalid, or does not belong to this floor.
    """
    field = ClearanceField(floor, radius_m, margin_m)
    spacing_um = to_um(2 * radius_m + margin_m)
    blocked = set(blocked_edges(text, floor, radius_m))
    # The waypoints are numbered in the order in which they first appear.
    numbers: dict[_PointUm, int] = {}
    edges: set[tuple[int, int]] = set()
    for a, b in _lines(text, floor):
        if (a, b) in blocked:
            continue
        chain = [numbers.setdefault(point, len(numbers)) for point in _divide(a, b, spacing_um)]
        edges.update([(start, end) for start, end in pairwise(chain) if start != end])
    if not edges:
        raise ValueError(f'it has no edge with room for a robot with a radius of {radius_m:g} m')
    cells = np.array([floor.local((x_um / UM_PER_M, y_um / UM_PER_M)) for x_um, y_um in numbers])
    return WaypointGraph(
        offsets=np.array(list(numbers), np.int64),
        edges=np.array(sorted(edges), np.int64),
        kinds=classify(field, CentreLines(field), field.nodes(cells)),
        origin=MAP_ORIGIN,
        spacing=spacing_um / UM_PER_M,
        is_route_graph=True,
    )


def blocked_edges(text: bytes, floor: FloorGrid, radius_m: float) -> list[tuple[Point, Point]]:
    """Return the ends of each edge of a route graph that has no room for the robot."""
    lines = _lines(text, floor)
    return [(a, b) for a, b in lines if floor.clearance_along(a, b, radius_m) < radius_m]


def _divide(a: Point, b: Point, spacing_um: int) -> list[_PointUm]:
    """Return evenly spaced points from `a` to `b`. Both directions get the same points."""
    ax, ay = map(to_um, a)
    bx, by = map(to_um, b)
    length_um = math.isqrt((bx - ax) ** 2 + (by - ay) ** 2)
    count = max(1, length_um // (spacing_um + _ROUNDING_UM))
    return [
        ((ax * (count - n) + bx * n) // count, (ay * (count - n) + by * n) // count)
        for n in range(count + 1)
    ]


def _lines(text: bytes, floor: FloorGrid) -> list[tuple[Point, Point]]:
    """Return the start and the end of each edge; raise ValueError if the graph is invalid."""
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
            x, y = msgspec.convert(feature.geometry.coordinates[:2], Point)
            if not floor.contains((x, y)):
                raise ValueError(f'node {number} at ({x:.2f}, {y:.2f}) is outside the map')
            points[number] = x, y
    except msgspec.DecodeError as error:
        raise ValueError(f'invalid GeoJSON: {error}') from None
    for edge in edges:
        for key, number in (('startid', edge.startid), ('endid', edge.endid)):
            if number not in points:
                raise ValueError(f'the `{key}` of edge {edge.id} is {number}, which is not a node')
    return [(points[edge.startid], points[edge.endid]) for edge in edges]
