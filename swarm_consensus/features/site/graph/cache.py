"""Gets the roadmap of a floor, and keeps computed graphs on disk."""

from __future__ import annotations

import contextlib
import logging
import os
from pathlib import Path
import uuid

import numpy as np

from swarm_consensus.features.site.graph.build import build_graph
from swarm_consensus.features.site.graph.grid import FloorGrid, digest_of
from swarm_consensus.features.site.graph.roadmap import Roadmap
from swarm_consensus.features.site.graph.route_graph import parse_route_graph
from swarm_consensus.features.site.graph.waypoints import MICROMETRES, WaypointGraph

# The version of the algorithm and of the file.
VERSION = 2
FILES_MAX = 32


def default_cache() -> Path:
    """Return the directory for the cached graphs of this user."""
    base = os.environ.get('XDG_CACHE_HOME') or os.path.expanduser('~/.cache')
    return Path(base) / 'swarm_consensus' / 'site'


def load_roadmap(
    floor: FloorGrid,
    radius: float,
    *,
    margin: float = 0.1,
    route_graph: Path | None = None,
    cache: Path | None = None,
) -> Roadmap:
    """
    Return the roadmap of a floor, for robots with a radius in m.

    :param margin: the gap in m between robots on neighbouring waypoints.
    :param route_graph: a GeoJSON file to use instead of a computed graph.
    :param cache: a directory. A damaged or unwritable cache only costs time.
    :raises ValueError: an input is invalid or too large.
    """
    try:
        text = None if route_graph is None else route_graph.read_bytes()
        inputs = VERSION, floor.digest, float(radius), float(margin), text
        key = digest_of(repr(inputs).encode())
        graph = None if cache is None else _read(cache / key, floor, given=text is not None)
        if graph is None:
            if text is None:
                graph = build_graph(floor, radius, margin)
            else:
                graph = parse_route_graph(text, floor, radius, margin)
            if cache is not None:
                _write(cache / key, graph)
    except (OSError, ValueError) as error:
        if route_graph is None:
            raise
        reason = getattr(error, 'strerror', None) or error
        raise ValueError(f'cannot use the route graph {route_graph}: {reason}') from None
    return Roadmap(floor, graph, radius)


def _read(path: Path, floor: FloorGrid, *, given: bool) -> WaypointGraph | None:
    try:
        content = path.read_bytes()
    except OSError:
        return None
    if content[:32] != digest_of(path.name.encode(), content[32:]).encode():
        return None
    numbers = np.frombuffer(content[32:], '<i8').astype(np.int64)
    count, spacing = numbers[:2].tolist()
    offsets, kinds, edges = np.split(numbers[2:], [2 * count, 3 * count])
    origin = (0.0, 0.0, 0.0) if given else floor.origin
    return WaypointGraph(
        offsets.reshape(-1, 2), edges.reshape(-1, 2), kinds, origin, spacing / MICROMETRES, given
    )


def _write(path: Path, graph: WaypointGraph) -> None:
    content = graph.to_bytes()
    # Several robots may share the directory.
    unfinished = path.with_suffix(f'.{uuid.uuid4().hex}')
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        unfinished.write_bytes(digest_of(path.name.encode(), content).encode() + content)
        unfinished.replace(path)
        # Another robot may delete the same files.
        with contextlib.suppress(FileNotFoundError):
            files = sorted(path.parent.glob('[0-9a-f]' * 32 + '*'), key=os.path.getmtime)
            for old in files[:-FILES_MAX]:
                old.unlink()
    except OSError as error:
        logging.getLogger(__name__).warning('cannot cache the graph of the site: %s', error)
        with contextlib.suppress(OSError):
            unfinished.unlink()
