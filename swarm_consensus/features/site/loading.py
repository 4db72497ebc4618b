"""Loads a site from its files, or from the copy of their content that a recording holds."""

from __future__ import annotations

from base64 import b64decode, b64encode
from contextlib import suppress
from functools import lru_cache
import hashlib
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
import zlib

import numpy as np
import yaml

from swarm_consensus.core.settings.swarm_paths import missing
from swarm_consensus.features.site.graph.cache import default_cache, load_roadmap
from swarm_consensus.features.site.graph.grid import FloorGrid, read_floor
from swarm_consensus.features.site.locations import SiteSource
from swarm_consensus.features.site.problems import location_problems
from swarm_consensus.features.site.site import Site


def checked_site(settings: SiteSource, recorded: object = None) -> Site:
    """Implement `SiteSettings.load`. Robots in one process share one `Site`."""
    if recorded is not None:
        return _restored(settings, recorded)
    site, problems = examined_site(settings)
    if problems:
        raise ValueError('\n'.join(problems))
    return site


def examined_site(settings: SiteSource) -> tuple[Site, tuple[str, ...]]:
    """Return a site and the problems of its locations; raise ValueError for an unusable file."""
    return _read(settings, _fingerprint(settings))


def _fingerprint(settings: SiteSource) -> tuple[bytes, ...]:
    """Hash the files, which is much faster than decoding them."""
    files = []
    for key in ('map', 'keepout', 'graph'):
        if name := getattr(settings, key):
            if problem := missing(path := Path(name)):
                raise ValueError(f'site.{key}: {problem}')
            files.append(path)
            if key != 'graph':
                # `read_floor` reports an invalid file.
                with suppress(yaml.YAMLError, TypeError, KeyError), path.open('rb') as file:
                    files.append(path.parent / yaml.safe_load(file)['image'])
    return tuple(_file_hash(each) for each in files if not missing(each))


def _file_hash(path: Path) -> bytes:
    with path.open('rb') as file:
        return hashlib.file_digest(file, 'sha256').digest()


@lru_cache(maxsize=4)
def _read(settings: SiteSource, fingerprint: tuple[bytes, ...]) -> tuple[Site, tuple[str, ...]]:
    try:
        floor = read_floor(Path(settings.map), Path(settings.keepout) if settings.keepout else None)
        site = _built(settings, floor, Path(settings.graph) if settings.graph else None)
    except ValueError as error:
        raise ValueError(f'site: {error}') from None
    return site, tuple(location_problems(site))


def _built(settings: SiteSource, floor: FloorGrid, graph: Path | None) -> Site:
    locations, radius, margin = settings.locations, settings.robot_radius, settings.margin
    roadmap = load_roadmap(floor, radius, margin=margin, route_graph=graph, cache=default_cache())
    return Site(roadmap, margin, locations, graph.read_text('utf-8') if graph else '')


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


def _restored(settings: SiteSource, content: Any) -> Site:
    try:
        bits = np.unpackbits(np.frombuffer(zlib.decompress(b64decode(content['masks'])), np.uint8))
        walls, *keepout = bits[: np.prod(content['shape'])].reshape(content['shape']).astype(bool)
        resolution, x, y, yaw = content['place']
        floor = FloorGrid(walls, resolution, (x, y, yaw), keepout[0] if keepout else None)
        with TemporaryDirectory() as folder:
            graph = Path(folder, 'graph.geojson')
            graph.write_text(content['graph'], 'utf-8')
            return _built(settings, floor, graph if content['graph'] else None)
    except (KeyError, TypeError, ValueError, zlib.error) as error:
        raise ValueError(f'the site in the recording is damaged: {error}') from None
