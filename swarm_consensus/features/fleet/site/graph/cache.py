"""
Gets the roadmap of a floor, and keeps computed graphs on disk.

The name of a file is a hash of all inputs. It holds a checksum and `WaypointGraph.to_bytes`.
"""

from __future__ import annotations

import contextlib
import logging
import os
from pathlib import Path

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.typed_text import decode_text
from swarm_consensus.core.storage.files import atomic_write
from swarm_consensus.features.fleet.site.graph.approaches import with_approaches
from swarm_consensus.features.fleet.site.graph.build import build_graph
from swarm_consensus.features.fleet.site.graph.clearance import MARGIN_RADII_MAX
from swarm_consensus.features.fleet.site.graph.grid import DIGEST_LENGTH, FloorGrid, digest_of
from swarm_consensus.features.fleet.site.graph.lanes import RouteEdge, RouteLanes
from swarm_consensus.features.fleet.site.graph.outline import drive_radius_m
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.features.fleet.site.graph.route_graph import (
    build_route_graph,
    read_route_graph,
)
from swarm_consensus.features.fleet.site.graph.turns import with_possible_turns
from swarm_consensus.features.fleet.site.graph.waypoints import MAP_ORIGIN, WaypointGraph
from swarm_consensus.features.fleet.site.shape import RobotShape

# The version of the algorithm and of the file.
VERSION = 2
# The cache keeps this many graphs, and deletes the oldest.
FILES_MAX = 32


def default_cache() -> Path:
    """Return the directory for the cached graphs of this user."""
    base = os.environ.get('XDG_CACHE_HOME') or os.path.expanduser('~/.cache')
    return Path(base) / 'swarm_consensus' / 'site'


def load_roadmap(
    floor: FloorGrid,
    radius_m: float,
    *,
    margin: float = 0.1,
    corners: tuple[Point, ...] = (),
    route_graph: Path | None = None,
    cache: Path | None = None,
) -> Roadmap:
    """
    Return the roadmap of a floor, for robots with a radius.

    :param margin: the gap in m between robots on neighbouring waypoints.
    :param corners: the footprint of the robots, within the radius; () for discs.
    :param route_graph: a GeoJSON file to use instead of a computed graph.
    :param cache: a directory. A damaged or unwritable cache only costs time.
    :raises ValueError: an input is invalid or too large.
    """
    shape = RobotShape(radius_m, corners)
    try:
        lines = None
        if route_graph is not None:
            text = decode_text(route_graph.read_bytes(), route_graph.name)
            lines = read_route_graph(text, floor).edges
        graph = _cached_graph(floor, shape, margin, lines=lines, cache=cache)
    except (OSError, ValueError) as error:
        if route_graph is None:
            raise
        reason = getattr(error, 'strerror', None) or error
        raise ValueError(f'cannot use the route graph {route_graph}: {reason}') from None
    lanes = RouteLanes(lines) if lines and not all(each.is_plain for each in lines) else None
    return Roadmap(floor, graph, radius_m, corners, lanes)


def _cached_graph(
    floor: FloorGrid,
    shape: RobotShape,
    margin_m: float,
    *,
    lines: list[RouteEdge] | None,
    cache: Path | None,
) -> WaypointGraph:
    if cache is None:
        return _new_graph(floor, shape, margin_m, lines)
    inputs = VERSION, floor.digest, shape.text(), float(margin_m), lines
    path = cache / digest_of(repr(inputs).encode())
    content = _read(path)
    if content is None:
        graph = _new_graph(floor, shape, margin_m, lines)
        _write(path, graph.to_bytes())
        return graph
    is_route_graph = lines is not None
    origin = MAP_ORIGIN if is_route_graph else floor.origin
    return WaypointGraph.from_bytes(content, origin, is_route_graph=is_route_graph)


def _new_graph(
    floor: FloorGrid, shape: RobotShape, margin_m: float, lines: list[RouteEdge] | None
) -> WaypointGraph:
    radius_m = shape.radius_m
    if shape.corners:
        # The edges need only the width. The lanes and the spacing remain those of the circle.
        spacing_m = 2 * radius_m + margin_m
        radius_m = max(drive_radius_m(shape), spacing_m / (2 + MARGIN_RADII_MAX) + 1e-6)
        margin_m = max(0.0, spacing_m - 2 * radius_m)
    if lines is None:
        graph = build_graph(floor, radius_m, margin_m)
    else:
        graph = build_route_graph(lines, floor, radius_m, margin_m)
    if not shape.corners:
        return graph
    roadmap = Roadmap(floor, graph, shape.radius_m, shape.corners)
    if lines is None:
        roadmap = roadmap.with_graph(with_approaches(roadmap))
    return with_possible_turns(roadmap)


def _checksum(path: Path, content: bytes) -> bytes:
    """Return a hash that includes the file's name, so that a renamed file is invalid."""
    return digest_of(path.name.encode(), content).encode()


def _read(path: Path) -> bytes | None:
    """Return the content of a file after its checksum; None if it is missing or damaged."""
    try:
        stored = path.read_bytes()
    except OSError:
        return None
    content = stored[DIGEST_LENGTH:]
    return content if stored[:DIGEST_LENGTH] == _checksum(path, content) else None


def _write(path: Path, content: bytes) -> None:
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        with atomic_write(path, durable=False, shared=True) as file:
            file.write(_checksum(path, content) + content)
        _delete_oldest(path.parent)
    except OSError as error:
        logging.getLogger(__name__).warning('cannot cache the graph of the site: %s', error)


def _delete_oldest(directory: Path) -> None:
    """Keep the newest graphs, and all files whose names do not begin with a hash."""
    pattern = '[0-9a-f]' * DIGEST_LENGTH + '*'
    # Another robot may delete the same files.
    with contextlib.suppress(FileNotFoundError):
        oldest_first = sorted(directory.glob(pattern), key=os.path.getmtime)
        for old in oldest_first[:-FILES_MAX]:
            old.unlink()
