"""Finds a world of Gazebo Fuel in the local cache, and downloads it if it is missing."""

from __future__ import annotations

import os
from pathlib import Path
import re
import subprocess
from urllib.parse import unquote

from swarm_consensus.simulation.gazebo.installation import Gazebo

_CACHE_VARIABLE = 'GZ_FUEL_CACHE_PATH'
_WORLD_URL = re.compile(
    r'(?P<world>https?://(?P<server>[^/]+)/+(?:\d+\.\d+/+)?(?P<owner>[^/]+)/+worlds/+(?P<name>[^/]+)'
    r'(?:/+(?P<version>\d+|tip))?)(?:/+files/+(?P<file>.+))?/*'
)


def is_url(name: str) -> bool:
    """Return whether a world is given as a URL."""
    return name.startswith(('http://', 'https://'))


def world_file(url: str, gazebo: Gazebo) -> Path:
    """
    Return the SDF file of a Fuel world. Like `gz sim`, this uses a cached world without network.

    :raises ValueError: the URL names no world, or the download fails.
    """
    parts = _WORLD_URL.fullmatch(url)
    if parts is None:
        raise ValueError(
            f'{url} is not a Fuel world: expected https://SERVER/1.0/OWNER/worlds/NAME'
        )
    cache = Path(os.environ.get(_CACHE_VARIABLE) or Path.home() / '.gz' / 'fuel')
    if file := _cached(parts, cache):
        return file
    done = subprocess.run(
        [gazebo.prefix / 'bin' / 'gz', 'fuel', 'download', '--url', parts['world']],
        env=os.environ | gazebo.environment | {_CACHE_VARIABLE: str(cache)},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors='replace',
    )
    if file := _cached(parts, cache):
        return file
    output = ' '.join(re.sub(r'\x1b\[[\d;]*m', '', done.stdout).split())
    raise ValueError(f'`gz fuel download` left no SDF file for {url} in {cache}. {output}'.strip())


def _cached(parts: re.Match[str], cache: Path) -> Path | None:
    """Return the world's file in the requested version, by default the newest."""
    found = [cache]
    for name in (parts['server'], parts['owner'], 'worlds', parts['name']):
        # Fuel's versions differ in how they escape names and change their case.
        wanted = unquote(name).lower()
        found = [x for each in found for x in each.glob('*') if unquote(x.name).lower() == wanted]
    versions = {int(x.name): x for each in found for x in each.glob('*') if x.name.isdecimal()}
    pinned = parts['version'] not in (None, 'tip')
    directory = versions.get(int(parts['version']) if pinned else max(versions, default=0))
    if directory is None:
        return None
    if parts['file']:
        files = [directory / unquote(parts['file'])]
    else:
        files = [*sorted(directory.glob('*.sdf')), *sorted(directory.glob('*.world'))]
    return next((file for file in files if file.is_file()), None)
