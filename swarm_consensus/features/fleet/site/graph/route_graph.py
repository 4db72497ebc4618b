"""Reads a graph of Nav2's route server, in GeoJSON."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from itertools import pairwise
import math
from typing import Any, NamedTuple

import msgspec
import numpy as np

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.features.fleet.site.graph.build import classify
from swarm_consensus.features.fleet.site.graph.clearance import ClearanceField
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.site.graph.lanes import RouteEdge
from swarm_consensus.features.fleet.site.graph.placement import CentreLines
from swarm_consensus.features.fleet.site.graph.waypoints import (
    MAP_ORIGIN,
    UM_PER_M,
    WaypointGraph,
    to_um,
)

# x and y in whole micrometres.
_PointUm = tuple[int, int]
# Rounding must not bring two waypoints of an edge nearer than the spacing.
_ROUNDING_UM = 2
# As in Nav2, features of other types are skipped.
_NODE_TYPE = 'Point'
_EDGE_TYPES = ('LineString', 'MultiLineString')
_SPEED_KEYS = ('speed_limit', 'abs_speed_limit')
# The site cannot transform coordinates.
_MAP_FRAMES = ('', 'map')


class _Geometry(msgspec.Struct):
    type: str
    coordinates: Any = None


class _Properties(msgspec.Struct):
    id: int | None = None
    startid: int | None = None
    endid: int | None = None
    frame: str | None = None
    cost: float | None = None
    overridable: bool | None = None
    metadata: dict[str, Any] | None = None
    operations: Any = None


class _Feature(msgspec.Struct):
    properties: Any = None
    geometry: _Geometry | None = None


class _Collection(msgspec.Struct):
    features: list[_Feature]


class RouteGraphFile(NamedTuple):
    """
    The content of a route graph.

    :param ignored: for each property that the site cannot obey, the nodes and edges that have it.
    """

    edges: list[RouteEdge]
    ignored: dict[str, list[str]]


def read_route_graph(text: str, floor: FloorGrid) -> RouteGraphFile:
    """Parse GeoJSON; raise ValueError if it is invalid, or does not belong to this floor."""
    points: dict[int | None, Point] = {}
    edges = []
    ignored = defaultdict(list)
    try:
        for feature in msgspec.json.decode(text, type=_Collection).features:
            if feature.geometry is None or feature.geometry.type not in (_NODE_TYPE, *_EDGE_TYPES):
                continue
            properties = msgspec.convert(feature.properties or {}, _Properties, strict=False)
            is_node = feature.geometry.type == _NODE_TYPE
            if not is_node:
                edges.append(properties)
            elif properties.id is None or properties.id in points:
                raise ValueError(f'each node needs an `id` of its own, but one has {properties.id}')
            else:
                points[properties.id] = _point_of(properties.id, feature.geometry, floor)
            for name in _ignored_properties(properties, is_node=is_node):
                ignored[name].append(f'{"node" if is_node else "edge"} {properties.id}')
    except msgspec.DecodeError as error:
        raise ValueError(f'invalid GeoJSON: {error}') from None
    return RouteGraphFile([_edge_of(each, points) for each in edges], dict(ignored))


def _point_of(number: int, geometry: _Geometry, floor: FloorGrid) -> Point:
    x, y = msgspec.convert(msgspec.convert(geometry.coordinates, list)[:2], Point)
    if not floor.contains((x, y)):
        raise ValueError(f'node {number} at ({x:.2f}, {y:.2f}) is outside the map')
    return x, y


def _ignored_properties(properties: _Properties, *, is_node: bool) -> list[str]:
    keys = [key for key in properties.metadata or () if is_node or key not in _SPEED_KEYS]
    names = [f'metadata.{key}' for key in keys]
    if properties.operations:
        names.append('operations')
    if is_node and (properties.frame or '').lstrip('/') not in _MAP_FRAMES:
        names.append(f'frame: {properties.frame}')
    return names


def _edge_of(properties: _Properties, points: dict[int | None, Point]) -> RouteEdge:
    for key, number in (('startid', properties.startid), ('endid', properties.endid)):
        if number not in points:
            raise ValueError(
                f'the `{key}` of edge {properties.id} is {number}, which is not a node'
            )
    metadata = properties.metadata or {}
    percent, speed_mps = (_amount(properties, key, metadata.get(key)) for key in _SPEED_KEYS)
    cost = _amount(properties, 'cost', properties.cost)
    return RouteEdge(
        points[properties.startid],
        points[properties.endid],
        speed_share=min(1.0, percent / 100) or 1.0,
        speed_mps=speed_mps or math.inf,
        cost=0.0 if properties.overridable else cost,
    )


def _amount(edge: _Properties, key: str, given: object) -> float:
    """Return a limit or a cost. As in Nav2, 0 stands for none."""
    if given is None:
        return 0.0
    if not (isinstance(given, int | float) and (given == 0 or 1e-3 <= given <= 1e6)):
        raise ValueError(f'the `{key}` of edge {edge.id} is {given!r}; give 0, or 0.001 to 1e6')
    return float(given)


def build_route_graph(
    lines: Sequence[RouteEdge], floor: FloorGrid, radius_m: float, margin_m: float
) -> WaypointGraph:
    """
    Return a route graph, with waypoints along its edges. As in Nav2, each edge is one-way.

    Edges on which the robot would touch a wall or a keepout zone are left out.

    :raises ValueError: no edge is left.
    """
    field = ClearanceField(floor, radius_m, margin_m)
    spacing_um = to_um(2 * radius_m + margin_m)
    blocked = set(blocked_edges(lines, floor, radius_m))
    # The waypoints are numbered in the order in which they first appear.
    numbers: dict[_PointUm, int] = {}
    edges: set[tuple[int, int]] = set()
    for line in lines:
        if line in blocked:
            continue
        points = _divide(line.start, line.end, spacing_um)
        chain = [numbers.setdefault(point, len(numbers)) for point in points]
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


def blocked_edges(lines: Sequence[RouteEdge], floor: FloorGrid, radius_m: float) -> list[RouteEdge]:
    """Return the edges of a route graph that have no room for the robot."""
    return [x for x in lines if floor.clearance_along(x.start, x.end, radius_m) < radius_m]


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
