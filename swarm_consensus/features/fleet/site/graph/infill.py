"""
Gives the planner of a small site further waypoints around the locations.

The site's waypoints are a whole clearance apart. On them alone, the way around another robot in a
small room can be twice as long as necessary, and has corners at which the robot must stop.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import product
import math

import numpy as np
from scipy.spatial import KDTree

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.features.fleet.site.graph.curves import wall_room_m
from swarm_consensus.features.fleet.site.graph.parking import ParkingPlan
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.features.fleet.site.graph.waypoints import INFILL

# A site with more waypoints gets none: it has room for lanes, and its searches would be slow.
SMALL_SITE_WAYPOINTS = 48
# The lattice around a location has cells of this many spacings, up to this many cells from it.
_CELL_SPACINGS = 0.5
_REACH_CELLS = 5
# A new waypoint keeps this many spacings from all others.
_APART_SPACINGS = 0.3
# The longest new edge. It includes a knight's move, so a path has 16 directions.
_EDGE_SPACINGS = 1.15


def with_infill(parking: ParkingPlan) -> ParkingPlan | None:
    """Return a plan whose graph has further waypoints after its own; None if it gets none."""
    roadmap = parking.roadmap
    graph = roadmap.graph
    count = len(graph.kinds)
    if count > SMALL_SITE_WAYPOINTS or INFILL in graph.kinds:
        return None
    # A route graph stays as drawn, and a footprint cannot turn everywhere.
    if graph.is_route_graph or roadmap.outline is not None:
        return None
    filled = _extended(roadmap, _lattice(roadmap, parking.rules.keep_free))
    # A location must not join the graph in a pocket from which no edge leads to the site.
    joined = np.flatnonzero(np.isin(filled.regions[count:], filled.regions[:count]))
    if not len(joined):
        return None
    filled = _extended(roadmap, [filled.point(count + each) for each in joined.tolist()])
    may_park = np.append(parking.may_park, np.zeros(len(joined), bool))
    return replace(parking, roadmap=filled, may_park=may_park)


def _lattice(roadmap: Roadmap, locations: Sequence[Point]) -> list[Point]:
    """Return the new points. Where lattices overlap, that of the nearer location is used."""
    spacing_m = roadmap.graph.spacing
    cell_m = _CELL_SPACINGS * spacing_m
    room_m = wall_room_m(roadmap)
    cells = product(range(-_REACH_CELLS, _REACH_CELLS + 1), repeat=2)
    in_reach = [each for each in cells if 0 < math.hypot(*each) <= _REACH_CELLS]
    nearest_first = sorted(in_reach, key=lambda each: math.hypot(*each))
    waypoints = roadmap.graph.points.tolist()
    added: list[Point] = []
    for (column, row), (x_m, y_m) in product(nearest_first, locations):
        point = round(x_m + column * cell_m, 3), round(y_m + row * cell_m, 3)
        if not roadmap.floor.contains(point) or roadmap.floor.clearance(point, room_m) < room_m:
            continue
        if all(math.dist(point, x) >= _APART_SPACINGS * spacing_m for x in (*waypoints, *added)):
            added.append(point)
    return added


def _extended(roadmap: Roadmap, added: Sequence[Point]) -> Roadmap:
    """Return the roadmap with further waypoints, and with their edges in both directions."""
    graph = roadmap.graph
    count = len(graph.kinds)
    room_m = wall_room_m(roadmap)
    points = [*map(roadmap.point, range(count)), *added]
    edges = graph.edges.tolist()
    for lower, higher in KDTree(points).query_pairs(_EDGE_SPACINGS * graph.spacing):
        is_new = higher >= count
        if (
            is_new
            and roadmap.floor.clearance_along(points[lower], points[higher], room_m) >= room_m
        ):
            edges += [(lower, higher), (higher, lower)]
    extended = replace(
        graph,
        offsets=np.array([*graph.offsets, *map(graph.offset_of, added)], np.int64).reshape(-1, 2),
        edges=np.unique(np.array(edges, np.int64).reshape(-1, 2), axis=0),
        kinds=np.append(graph.kinds, np.full(len(added), INFILL)),
    )
    return roadmap.with_graph(extended)
