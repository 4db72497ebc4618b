"""Loads a site from its files, or from the copy of their content that a recording holds."""

from __future__ import annotations

from base64 import b64decode, b64encode
from functools import lru_cache
import hashlib
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
import zlib

import numpy as np

from swarm_consensus.core.base.typed_text import decode_text
from swarm_consensus.core.settings.swarm_paths import missing
from swarm_consensus.features.fleet.site.graph.cache import default_cache, load_roadmap
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid, read_floor
from swarm_consensus.features.fleet.site.graph.map_file import image_of
from swarm_consensus.features.fleet.site.locations import SiteSource
from swarm_consensus.features.fleet.site.problems import location_problems
from swarm_consensus.features.fleet.site.site import Site


def checked_site(source: SiteSource, recorded: object = None) -> Site:
    """Implement `SiteSettings.load`. Robots in one process share one `Site`."""
    if recorded is not None:
        return _restore_site(source, recorded)
    site, problems = examined_site(source)
    if problems:
        raise ValueError('\n'.join(problems))
    return site


def examined_site(source: SiteSource) -> tuple[Site, tuple[str, ...]]:
    """Return a site and the problems of its locations; raise ValueError for an unusable file."""
    return _read(source, _fingerprint(source))


def _fingerprint(source: SiteSource) -> tuple[bytes, ...]:
    """Hash the files, which is much faster than decoding them."""
    files = []
    for key, name in (('map', source.map), ('keepout', source.keepout), ('graph', source.graph)):
        if not name:
            continue
        path = Path(name)
        if problem := missing(path):
            raise ValueError(f'site.{key}: {problem}')
        files.append(path)
        # If a map file is invalid, `read_floor` reports it later.
        if key != 'graph' and (image := image_of(path)):
            files.append(image)
    return tuple(_file_hash(path) for path in files if not missing(path))


def _file_hash(path: Path) -> bytes:
    with path.open('rb') as file:
        return hashlib.file_digest(file, 'sha256').digest()


@lru_cache(maxsize=4)
def _read(source: SiteSource, fingerprint: tuple[bytes, ...]) -> tuple[Site, tuple[str, ...]]:
    """Load a site. The fingerprint is only part of the cache key, so changed files are reread."""
    keepout = Path(source.keepout) if source.keepout else None
    graph = Path(source.graph) if source.graph else None
    warnings: list[str] = []
    try:
        floor = read_floor(
            Path(source.map), keepout, grey_is_floor=source.grey_is_floor, warn=warnings.append
        )
        site = _build_site(source, floor, graph, tuple(warnings))
    except ValueError as error:
        raise ValueError(f'site: {error}') from None
    return site, tuple(location_problems(site))


def _build_site(
    source: SiteSource, floor: FloorGrid, graph: Path | None, warnings: tuple[str, ...] = ()
) -> Site:
    shapes = dict(source.shapes)
    by_shape = {
        shape: load_roadmap(
            floor,
            shape.radius_m,
            margin=source.margin_m,
            corners=shape.corners,
            route_graph=graph,
            cache=default_cache(),
        )
        for shape in dict.fromkeys(shapes.values())
    }
    roadmaps = {robot: by_shape[shape] for robot, shape in shapes.items()}
    return Site(
        roadmaps[''],
        source.margin_m,
        source.locations,
        route_graph=decode_text(graph.read_bytes(), graph) if graph else '',
        no_parking=source.no_parking,
        roadmaps=roadmaps if len(by_shape) > 1 else {},
        warnings=warnings,
    )


def content_of(site: Site) -> dict[str, Any]:
    """Return the content of the site's files as plain data, so that a replay needs none of them."""
    floor = site.floor
    masks = [floor.walls] if floor.keepout is None else [floor.walls, floor.keepout]
    return {
        'masks': b64encode(zlib.compress(np.packbits(masks).tobytes())).decode(),
        'shape': [len(masks), *floor.walls.shape],
        'place': [float(each) for each in (floor.resolution, *floor.origin)],
        'graph': site.route_graph,
    }


def _restore_site(source: SiteSource, content: Any) -> Site:
    """Return the site of a result of `content_of`."""
    try:
        floor = _restore_floor(content)
        # `load_roadmap` reads a route graph from a file.
        with TemporaryDirectory() as directory:
            graph = Path(directory, 'graph.geojson')
            graph.write_text(content['graph'], 'utf-8')
            return _build_site(source, floor, graph if content['graph'] else None)
    except (KeyError, TypeError, ValueError, zlib.error) as error:
        raise ValueError(f'the site in the recording is damaged: {error}') from None


def _restore_floor(content: Any) -> FloorGrid:
    packed = zlib.decompress(b64decode(content['masks']))
    bits = np.unpackbits(np.frombuffer(packed, np.uint8))
    shape = content['shape']
    # The last byte is padded with bits that belong to no cell.
    walls, *keepout = bits[: np.prod(shape)].reshape(shape).astype(bool)
    resolution_m, x_m, y_m, yaw = content['place']
    return FloorGrid(walls, resolution_m, (x_m, y_m, yaw), keepout[0] if keepout else None)
